using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary><c>fabric why [SRC [DST]]</c></summary>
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

    private readonly Option<bool> _probe = new("--probe")
    {
        Description = "Also test it from the client: DNS, each endpoint, the path, its MTU, TLS, and the first bytes of the client's own connections",
    };

    public Command Make()
    {
        var command = new Command(Name,
            "Says why connections from SRC to DST work or fail, since when, and what to do. Without DST, it lists failed connections by cause. "
            + "Exit code 1: something fails at the end of the range.")
        {
            _source, _target, _since, _until, _port, _protocol, _new, _established, _probe, _history.Journals,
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
        Validate(parsed);
        var now = DateTimeOffset.UtcNow;
        var (since, until) =
            (HistoryOptions.ParseBound(parsed.GetValue(_since), _since.Name, now), HistoryOptions.ParseBound(parsed.GetValue(_until), _until.Name, now));
        using var session = new WhySession(parsed.GetValue(common.AdminSocket)!);
        await OpenAsync(session, parsed, since, until, cancellationToken);
        var source = session.Source;
        DiagnosisResult result;
        try
        {
            result = await DiagnoseAsync(source, parsed);
        }
        catch (UnknownNameException e)
        {
            throw new CommandException(ExitCode.Failure, e.Message, e);
        }
        await ResultPrinter.WriteAsync(common, parsed, new DiagnosisDocument(result), () => DiagnosisJson.Default.DiagnosisDocument,
            (_, output) => DiagnosisView.Write(result, parsed.GetValue(_target) is null, parsed.GetValue(common.Verbose), output));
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
            : parsed.GetValue(_probe) && parsed.GetValue(_target) is null ? "--probe needs a source and a destination, such as deploy/web svc/db"
            : parsed.GetValue(_probe) && (parsed.GetValue(_until) is not null || parsed.GetValue(_history.Journals) is [_, ..])
                ? "--probe tests the present: leave out --until and --journal"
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
                source, from, to, (ns, scope.IsExplicit), protocol, port, parsed.GetValue(_established), parsed.GetValue(_probe) ? LocalUser.Name : null),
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
}
