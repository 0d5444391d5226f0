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
    public const string Name = "why";

    private static readonly TimeSpan s_defaultRange = TimeSpan.FromHours(1);

    private readonly HistoryOptions _history = new();

    private readonly NameArgument _source = new("SRC", "The source", NameKinds.Source) { Arity = ArgumentArity.ZeroOrOne };
    private readonly NameArgument _target = new("DST", "The destination", NameKinds.Target) { Arity = ArgumentArity.ZeroOrOne };
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Query);

    private readonly Option<string?> _since = new("--since")
    {
        Description = "The start of the time range: 12h ago, 02:30, 2026-05-04T03:02:01Z or event #1234. Default: an hour before its end", HelpName = "WHEN",
    };

    private readonly Option<string?> _until = new("--until") { Description = "The end of the time range. Default: now", HelpName = "WHEN" };
    private readonly Option<string?> _protocol = new("--proto") { Description = "The protocol. Default: tcp with a port", HelpName = "tcp|udp|sctp|icmp" };

    private readonly Option<ushort?> _port = new("--port", "-p")
    {
        Description = "The destination port. Default: the ports in recorded traffic, or the Service's ports; ICMP ping between two pods or addresses",
        HelpName = "N",
    };

    private readonly Option<bool> _new = new("--new") { Description = "Evaluate the rules for a new connection (default)" };
    private readonly Option<bool> _established = new("--established") { Description = "Evaluate the rules for an established connection" };

    private readonly Option<bool> _noConfirm = new("--no-confirm")
    {
        Description = "With --verbose or JSON, don't verify the verdicts by tracing in a temporary Open vSwitch; this is faster",
    };

    public Command Make()
    {
        var command = new Command(Name,
            "Says why connections from SRC to DST work or fail, since when, and what to do. Without DST, it lists failed connections by cause. "
            + "With an address alone, it shows that address's owner. Exit code 1: something fails at the end of the range.")
        {
            _source, _target, _since, _until, _port, _protocol, _new, _established, _history.Journals, _noConfirm,
        };
        _namespaces.AddTo(command);
        _protocol.AcceptOnlyFromAmong("tcp", "udp", "sctp", "icmp");
        command.SetAction(RunAsync);
        return command;
    }

    /// <summary>Whether a name is an address or NAMESPACE/NAME.</summary>
    private static bool IsQualified(string name) => PacketEndpoint.TryParse(name, out _) && EndpointName.Parse(name, "") is { KindPrefix: null, Port: null };

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (from, to) = (parsed.GetValue(_source), parsed.GetValue(_target));
        var isAddress = to is null && IpAddress.TryParse(from, null, out _) && parsed.GetValue(_port) is null && parsed.GetValue(_protocol) is null;
        if (isAddress && common.Team is null)
            return await ExplainAddressAsync(parsed, from!, cancellationToken);
        Validate(parsed);
        var now = DateTimeOffset.UtcNow;
        var (since, until) =
            (HistoryOptions.ParseBound(parsed.GetValue(_since), _since.Name, now), HistoryOptions.ParseBound(parsed.GetValue(_until), _until.Name, now));
        using var session = new WhySession(parsed.GetValue(common.AdminSocket)!);
        await OpenAsync(session, parsed, since, until, cancellationToken);
        var (source, packet) = (session.Source, ParsePacket(parsed));
        DiagnosisResult result;
        try
        {
            result = await DiagnoseAsync(source, parsed);
        }
        catch (UnknownNameException e)
        {
            // JSON output reports an unknown source or destination as hasPacket: false.
            result = common.IsJson(parsed) && packet is not null
                ? new DiagnosisResult(DiagnosisStatus.Fails, e.Message, source.Range.Since, source.EndTime, [], [], [])
                : throw new CommandException(ExitCode.Failure, e.Message, e);
        }
        // Journal events cover all namespaces, so a team (a namespace-scoped user) can't see them.
        var events = to is not null && !EndpointName.Parse(to, "").IsLocalhost && common.Team is null
            && (common.IsJson(parsed) || parsed.GetValue(common.Verbose))
            ? await ExplainEventsAsync(session, parsed, result, since ?? new EventBound(null, source.Range.Since), until)
            : null;
        await WriteAsync(parsed, result, events);
        return result.IsFailing || result.Status == DiagnosisStatus.Gone ? ExitCode.Failure
            : source.IsLive && !result.Missing.IsEmpty ? ExitCode.Unreachable : ExitCode.Ok;
    }

    private void Validate(ParseResult parsed)
    {
        var scope = _namespaces.Read(parsed);
        // Alone, a Service or a name with a port selects the connections to it.
        var source = parsed.GetValue(_target) is null ? scope.ReadName(parsed, _source, NameKinds.Target) : scope.ReadSubject(parsed, _source)?.Name;
        scope.ForTarget(source).ReadName(parsed, _target);
        var hasName = parsed.GetValue(_source) is not null;
        var problem = parsed.GetValue(_new) && parsed.GetValue(_established) ? "--new and --established exclude each other"
            : !hasName && (parsed.GetValue(_port) is not null || parsed.GetValue(_protocol) is not null) ? "--port and --proto need a name, such as deploy/web"
            : FetchedJournals.AreRequested(parsed) && parsed.GetValue(_history.Journals) is [_, ..]
                ? "--journal names the journals to read: leave out --node and --all-nodes"
            : null;
        if (problem is not null)
            throw new CommandException(ExitCode.Usage, problem);
    }

    private async Task OpenAsync(WhySession session, ParseResult parsed, EventBound? since, EventBound? until, CancellationToken cancellationToken)
    {
        var (paths, first, last) = (_history.GetExplicitPaths(parsed), since?.Time, until?.Time);
        var isByEvent = (since?.Ordering ?? until?.Ordering) is not null;
        if (isByEvent && common.Team is not null)
            throw new CommandException(ExitCode.Usage, "an event's number belongs to one node: give --since and --until a time");
        if (isByEvent)
        {
            paths = await _history.FindAsync(parsed, cancellationToken, ParsePacket(parsed) is { } packet ? QuerySubject.Of(packet) : []);
            await using var journals = await JournalSet.OpenAsync(paths, cancellationToken);
            journals.RequireCommonTime(since);
            journals.RequireCommonTime(until);
            first ??= since is null ? null : (await journals.Histories[0].FindMomentAsync(since, cancellationToken)).Time;
            last ??= until is null ? null : (await journals.Histories[0].FindMomentAsync(until, cancellationToken)).Time;
        }
        if (last < first)
            throw new CommandException(ExitCode.Usage, $"the time range from {since} to {until} is empty: name a later end");
        await session.OpenAsync(paths, !isByEvent && parsed.GetValue(_history.Journals) is not [_, ..], RangeUntil, cancellationToken);
        if (common.Team is { } team)
            await session.Source.RestrictToTeamAsync(team);

        EvidenceQuery RangeUntil(DateTimeOffset newest)
        {
            var start = first ?? (last ?? newest) - s_defaultRange;
            return new EvidenceQuery(common.Team?.ClampStart(start, last ?? newest) ?? start, last);
        }
    }

    private async Task<DiagnosisResult> DiagnoseAsync(EvidenceSource source, ParseResult parsed)
    {
        var scope = _namespaces.Read(parsed);
        var ns = scope.Name;
        var (protocol, port) = (parsed.GetValue(_protocol) is { } name ? PacketDescription.ParseProtocol(name) : (PacketProtocol?)null, parsed.GetValue(_port));
        var questionNs = scope.IsAll ? null : scope.IsExplicit || NamespaceOptions.NeedsContext(parsed) ? ns : null;
        var question = new WhyQuestion(parsed.GetValue(_source), parsed.GetValue(_target), questionNs, protocol, port);
        var diagnosis = (question.Source, question.Target) switch
        {
            (null, _) => scope.IsAll ? FailureSurvey.RunForClusterAsync(source) : FailureSurvey.RunForNamespaceAsync(source, ns),
            (var end, null) => FailureSurvey.RunForNameAsync(source, EndpointName.Parse(end, ns), protocol, port),
            // Connections to localhost have no path, and are among the pod's own failures.
            var (end, to) when EndpointName.Parse(to, ns).IsLocalhost => FailureSurvey.RunForNameAsync(source, EndpointName.Parse(end, ns), null, null),
            var (from, to) => ConnectionDiagnosis.DiagnoseAsync(
                source, from, to, (ns, scope.IsExplicit), protocol, port, parsed.GetValue(_established)),
        };
        return NextStep.AddTo(await diagnosis, source, question);
    }

    /// <returns>Null unless the arguments name one packet, as those of <c>fabric trace</c> do.</returns>
    private PacketQuery? ParsePacket(ParseResult parsed)
    {
        if (parsed.GetValue(_source) is not { } from || parsed.GetValue(_target) is not { } to || !IsQualified(from))
            return null;
        var isLocalName = from.Contains('/', StringComparison.Ordinal) && !_namespaces.Read(parsed).IsExplicit
            && to.All(letter => char.IsAsciiLetterLower(letter) || char.IsAsciiDigit(letter) || letter == '-');
        return IsQualified(to) || isLocalName
            ? PacketDescription.Parse(from, to, parsed.GetValue(_protocol), parsed.GetValue(_port), parsed.GetValue(_established))
            : null;
    }

    /// <summary>The causal chain for the specified packet or, if the flows alone can't trace that, for the most relevant one.</summary>
    private async Task<WhyResult?> ExplainEventsAsync(WhySession session, ParseResult parsed, DiagnosisResult result, EventBound since, EventBound? until)
    {
        var (named, relevant, cancellationToken) = (ParsePacket(parsed), result.Trace.Packet, session.Source.Cancellation);
        await using var journals = await JournalSet.OpenAsync(await session.JournalsAsync(result.Trace.Nodes), cancellationToken);
        if ((named ?? relevant) is not { } packet || journals.Histories.Count == 0)
            return null;
        var why = await WhyQuery.RunAsync(journals, packet, since, until, cancellationToken);
        if (relevant is not null && packet != relevant && !why.Reaches(relevant.Target.Address!.Value))
            why = await WhyQuery.RunAsync(journals, relevant, since, until, cancellationToken);
        return parsed.GetValue(_noConfirm) ? await why.GetResultAsync(cancellationToken) : await why.ConfirmAsync(ProgressLine.WriteMessage, cancellationToken);
    }

    private Task WriteAsync(ParseResult parsed, DiagnosisResult result, WhyResult? events)
    {
        if (events is null)
            return ResultPrinter.WriteAsync(common, parsed, new DiagnosisDocument(result),
                () => DiagnosisJson.Default.DiagnosisDocument, (_, output) => Write(output));
        // Judging by the flow rules alone, a refused connection would count as answered.
        var corrected = events.IsAnswered && result.IsFailing ? events with { IsAnswered = false, Now = result.Summary } : events;
        var property = new ResultProperty<DiagnosisResult>("diagnosis", DiagnosisJson.Default.DiagnosisResult);
        return ResultPrinter.WriteAsync(common, parsed, property.AddTo(corrected, result), () => DiagnosisJson.Default.WhyResult, (_, output) =>
        {
            Write(output);
            output.Write($"\nBy the rules alone: ");
            WhyView.Write(events, output);
        });

        void Write(TextOutput output) => DiagnosisView.Write(result, parsed.GetValue(_target) is null, parsed.GetValue(common.Verbose), output);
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
