using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary><c>fabric why [SRC [DST]]</c>. An address alone is <c>fabric explain ip ADDRESS</c>.</summary>
internal sealed class WhyCommand(CommonOptions common)
{
    public const string Name = "why", ContextOption = "--default-namespace";

    private static readonly TimeSpan s_defaultRange = TimeSpan.FromHours(1);

    private readonly HistoryOptions _history = new();

    private readonly Argument<string?> _source = new("SRC")
    {
        Description = "A pod (NAME or NAMESPACE/NAME), a workload (deploy/web, sts/db, ds/…, job/…, cronjob/…) or an address", Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Argument<string?> _target = new("DST")
    {
        Description = "The same, or a Service (svc/db), a DNS name or a URL. It may end with :PORT", Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _namespace = new("--namespace", "-n")
    {
        Description = "The namespace of unqualified names. Default: kubectl's current one, and for DST the source's", HelpName = "NAME",
    };

    private readonly Option<bool> _all = new("--all-namespaces", "-A") { Description = "List what failed in the whole cluster" };
    private readonly Option<string?> _context = new(ContextOption) { Hidden = true };

    private readonly Option<string?> _since = new("--since")
    {
        Description = "The start of the time range: 12h ago, 02:30, 2026-05-04T03:02:01Z or event #1234. Default: an hour before its end", HelpName = "WHEN",
    };

    private readonly Option<string?> _until = new("--until") { Description = "The end of the time range. Default: now", HelpName = "WHEN" };
    private readonly Option<string?> _protocol = new("--proto") { Description = "The protocol. Default: tcp with a port", HelpName = "tcp|udp|sctp|icmp" };

    private readonly Option<ushort?> _port = new("--port", "-p")
    {
        Description = "The destination port. Default: those that were used, or the Service's. Between two pods or addresses, a ping", HelpName = "N",
    };

    private readonly Option<bool> _new = new("--new") { Description = "Evaluate the rules for a new connection (default)" };
    private readonly Option<bool> _established = new("--established") { Description = "Evaluate the rules for an established connection" };

    private readonly Option<bool> _noConfirm = new("--no-confirm")
    {
        Description = "With --verbose or JSON, don't verify the verdicts by tracing in a temporary Open vSwitch; this is faster",
    };

    /// <summary>Whether a name is an address or NAMESPACE/NAME.</summary>
    public static bool IsComplete(string name) =>
        !name.StartsWith('-') && PacketEnd.TryParse(name, out _) && EndName.Parse(name, "") is { Prefix: null, Port: null };

    public Command Make()
    {
        var command = new Command(Name,
            "Says why connections from SRC to DST work or fail, since when, and what to do. With one name or none, it lists what failed, by cause. "
            + "With an address alone, it shows that address's owner. Exit code 1: something fails at the end of the range.")
        {
            _source, _target, _namespace, _all, _context, _since, _until, _port, _protocol, _new, _established, _history.Journals, _noConfirm,
        };
        _protocol.AcceptOnlyFromAmong("tcp", "udp", "sctp", "icmp");
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (from, to) = (parsed.GetValue(_source), parsed.GetValue(_target));
        var isAddress = to is null && IpAddress.TryParse(from, null, out _) && parsed.GetValue(_port) is null && parsed.GetValue(_protocol) is null;
        if (isAddress && common.Team is null)
            return await ExplainAddressAsync(parsed, from!, cancellationToken);
        Check(parsed);
        var now = DateTimeOffset.UtcNow;
        var (since, until) = (HistoryOptions.Bound(parsed.GetValue(_since), _since.Name, now), HistoryOptions.Bound(parsed.GetValue(_until), _until.Name, now));
        using var session = new WhySession(parsed.GetValue(common.AdminSocket)!);
        await OpenAsync(session, parsed, since, until, cancellationToken);
        var (source, packet) = (session.Source, PacketIn(parsed));
        DiagnosisAnswer answer;
        try
        {
            answer = await DiagnoseAsync(source, parsed);
        }
        catch (UnknownNameException e)
        {
            // JSON output reports an unknown source or destination as hasPacket: false.
            answer = common.IsJson(parsed) && packet is not null
                ? new DiagnosisAnswer(DiagnosisStatus.Fails, e.Message, source.Range.Since, source.End, [], [], [])
                : throw new CommandException(ExitCode.Wrong, e.Message, e);
        }
        // Journal events cover all namespaces, so a team (a namespace-scoped user) can't see them.
        var events = to is not null && common.Team is null && (common.IsJson(parsed) || parsed.GetValue(common.Verbose))
            ? await EventsAsync(session, parsed, answer, since ?? new EventBound(null, source.Range.Since), until)
            : null;
        await WriteAsync(parsed, answer, events);
        return answer.IsFailing || answer.Status == DiagnosisStatus.Gone ? ExitCode.Wrong
            : source.IsLive && !answer.Missing.IsEmpty ? ExitCode.Unreachable : ExitCode.Ok;
    }

    private void Check(ParseResult parsed)
    {
        foreach (var name in new[] { parsed.GetValue(_source), parsed.GetValue(_target) }.OfType<string>())
            EndName.Parse(name, "");
        var hasName = parsed.GetValue(_source) is not null;
        var problem = parsed.GetValue(_new) && parsed.GetValue(_established) ? "--new and --established exclude each other"
            : parsed.GetValue(_all) && (hasName || parsed.GetValue(_namespace) is not null) ? "-A queries the whole cluster: omit the names and -n"
            : !hasName && (parsed.GetValue(_port) is not null || parsed.GetValue(_protocol) is not null) ? "--port and --proto need a name, such as deploy/web"
            : FetchedJournals.AreIn(parsed) && parsed.GetValue(_history.Journals) is [_, ..]
                ? "--journal names the journals to read: leave out --node and --all-nodes"
            : null;
        if (problem is not null)
            throw new CommandException(ExitCode.Usage, problem);
    }

    private async Task OpenAsync(WhySession session, ParseResult parsed, EventBound? since, EventBound? until, CancellationToken cancellationToken)
    {
        var (named, first, last) = (_history.NamedIn(parsed), since?.Time, until?.Time);
        var isByEvent = (since?.Ordering ?? until?.Ordering) is not null;
        if (isByEvent && common.Team is not null)
            throw new CommandException(ExitCode.Usage, "an event's number belongs to one node: give --since and --until a time");
        if (isByEvent)
        {
            named = await _history.FindAsync(parsed, cancellationToken, PacketIn(parsed) is { } packet ? Subject.Of(packet) : []);
            await using var journals = await JournalSet.OpenAsync(named, cancellationToken);
            journals.RequireCommonTime(since);
            journals.RequireCommonTime(until);
            first ??= since is null ? null : (await journals.Histories[0].MomentAsync(since, cancellationToken)).Time;
            last ??= until is null ? null : (await journals.Histories[0].MomentAsync(until, cancellationToken)).Time;
        }
        if (last < first)
            throw new CommandException(ExitCode.Usage, $"the time range from {since} to {until} is empty: name a later end");
        await session.OpenAsync(named, !isByEvent && parsed.GetValue(_history.Journals) is not [_, ..], RangeUntil, cancellationToken);
        if (common.Team is { } team)
            await session.Source.LimitToAsync(team);

        EvidenceQuery RangeUntil(DateTimeOffset newest)
        {
            var start = first ?? (last ?? newest) - s_defaultRange;
            return new EvidenceQuery(common.Team?.StartOf(start, last ?? newest) ?? start, last);
        }
    }

    private Task<DiagnosisAnswer> DiagnoseAsync(EvidenceSource source, ParseResult parsed)
    {
        var ns = common.Team?.Namespace ?? parsed.GetValue(_namespace) ?? parsed.GetValue(_context) ?? "default";
        var (protocol, port) = (parsed.GetValue(_protocol) is { } name ? PacketDescription.Kind(name) : (PacketProtocol?)null, parsed.GetValue(_port));
        return (parsed.GetValue(_source), parsed.GetValue(_target)) switch
        {
            (null, _) => parsed.GetValue(_all) ? FailureSurvey.OfClusterAsync(source) : FailureSurvey.OfNamespaceAsync(source, ns),
            (var end, null) => FailureSurvey.OfEndAsync(source, EndName.Parse(end, ns), protocol, port),
            var (from, to) => ConnectionDiagnosis.AskAsync(
                source, from, to, (ns, (common.Team?.Namespace ?? parsed.GetValue(_namespace)) is not null), protocol, port, parsed.GetValue(_established)),
        };
    }

    /// <returns>Null unless the arguments name one packet, as those of <c>fabric trace</c> do.</returns>
    private PacketQuery? PacketIn(ParseResult parsed)
    {
        if (parsed.GetValue(_source) is not { } from || parsed.GetValue(_target) is not { } to || !IsComplete(from))
            return null;
        var isLocalName = from.Contains('/', StringComparison.Ordinal) && parsed.GetValue(_namespace) is null
            && to.All(letter => char.IsAsciiLetterLower(letter) || char.IsAsciiDigit(letter) || letter == '-');
        return IsComplete(to) || isLocalName
            ? PacketDescription.Of(from, to, parsed.GetValue(_protocol), parsed.GetValue(_port), parsed.GetValue(_established))
            : null;
    }

    /// <summary>The causal chain for the specified packet or, if the flows alone can't trace that, for the most relevant one.</summary>
    private async Task<WhyAnswer?> EventsAsync(WhySession session, ParseResult parsed, DiagnosisAnswer answer, EventBound since, EventBound? until)
    {
        var (named, relevant, cancellationToken) = (PacketIn(parsed), answer.Trace.Packet, session.Source.Cancellation);
        await using var journals = await JournalSet.OpenAsync(await session.JournalsAsync(answer.Trace.Nodes), cancellationToken);
        if ((named ?? relevant) is not { } packet || journals.Histories.Count == 0)
            return null;
        var why = await WhyQuestion.AskAsync(journals, packet, since, until, cancellationToken);
        if (relevant is not null && packet != relevant && !why.Reaches(relevant.Target.Address!.Value))
            why = await WhyQuestion.AskAsync(journals, relevant, since, until, cancellationToken);
        return parsed.GetValue(_noConfirm) ? await why.AnswerAsync(cancellationToken) : await why.ConfirmAsync(ProgressLine.Interrupt, cancellationToken);
    }

    private Task WriteAsync(ParseResult parsed, DiagnosisAnswer answer, WhyAnswer? events)
    {
        if (events is null)
            return Answer.WriteAsync(common, parsed, new DiagnosisDocument(answer),
                () => DiagnosisJson.Default.DiagnosisDocument, (_, output) => Write(output));
        // Judging by the flow rules alone, a refused connection would count as answered.
        var corrected = events.IsAnswered && answer.IsFailing ? events with { IsAnswered = false, Now = answer.Summary } : events;
        var property = new AnswerProperty<DiagnosisAnswer>("diagnosis", DiagnosisJson.Default.DiagnosisAnswer);
        return Answer.WriteAsync(common, parsed, property.AddTo(corrected, answer), () => DiagnosisJson.Default.WhyAnswer, (_, output) =>
        {
            Write(output);
            output.Write("\nBy the rules alone: ");
            WhyView.Write(events, output);
        });

        void Write(TextWriter output) => DiagnosisView.Write(answer, parsed.GetValue(_target) is null, parsed.GetValue(common.Verbose), output);
    }

    private Task<int> ExplainAddressAsync(ParseResult parsed, string address, CancellationToken cancellationToken)
    {
        (string Option, string? Value)[] options =
        [
            (common.Output.Name, parsed.GetValue(common.Output)), (common.AdminSocket.Name, parsed.GetValue(common.AdminSocket)),
            (common.Node.Name, parsed.GetValue(common.Node)), (common.AllNodes.Name, parsed.GetValue(common.AllNodes) ? "true" : null),
            (_history.At.Name, parsed.GetValue(_until)), .. (parsed.GetValue(_history.Journals) ?? []).Select(path => (_history.Journals.Name, (string?)path)),
        ];
        return parsed.RootCommandResult.Command.Parse(["explain", "ip", address,
            .. options.Where(o => o.Value is not null).Select(o => $"{o.Option}={o.Value}")])
            .InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }, cancellationToken);
    }
}
