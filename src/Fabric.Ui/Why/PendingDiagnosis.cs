using System.Diagnostics;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;
using Fabric.Diagnosis;
using Fabric.Messages;
using Fabric.Ui.Journals;
using Fabric.Ui.Reach;

namespace Fabric.Ui.Why;

/// <summary>One run of <c>fabric why</c> for a page. It survives the page's reloads, which happen whenever a journal grows.</summary>
/// <param name="query">Null to diagnose all failures in the cluster.</param>
/// <param name="at">Null for the newest moment.</param>
/// <param name="probes">Whether to run the experiments of <c>--probe</c>. Such a run is never repeated by itself.</param>
internal sealed class PendingDiagnosis(JournalSource journals, ReachQuery? query, DateTimeOffset? at, bool probes = false) : IDisposable
{
    /// <summary>The minimum time from one run to the next, as a multiple of a run's duration. Runs then take at most a tenth of the agents' time.</summary>
    private const int PauseFactor = 10;

    /// <summary>Debounces dragging the timeline, so that only the last moment is diagnosed.</summary>
    private static readonly TimeSpan s_debounce = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stop = new();
    private readonly long _startedAt = Stopwatch.GetTimestamp();
    private TimeSpan _duration;

    /// <summary>How often a page that shows the present checks whether to diagnose again.</summary>
    public static TimeSpan MaxAge { get; } = TimeSpan.FromSeconds(10);

    public Task<DiagnosisResult> Completion => field ??= Task.Run(() => DiagnoseAsync(_stop.Token));

    public bool IsFor(ReachQuery? otherQuery, DateTimeOffset? moment) => (otherQuery, moment) == (query, at);

    /// <summary>Whether this run can be reused. Only a completed diagnosis of the newest moment expires.</summary>
    public bool IsCurrent(ReachQuery? otherQuery, DateTimeOffset? moment) => IsFor(otherQuery, moment)
        && (at is not null || probes || !Completion.IsCompleted || Stopwatch.GetElapsedTime(_startedAt) < MaxAge / 2 + PauseFactor * _duration);

    public void Dispose() => _stop.Cancel();

    private async Task<DiagnosisResult> DiagnoseAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(s_debounce, cancellationToken);
        try
        {
            if (journals.AdminSocket is not { } socket)
            {
                return await DiagnoseAsync(
                    await FileEvidence.OpenAsync([.. journals.Nodes.Select(n => (n.Node, n.History.Path))], RangeBefore, cancellationToken));
            }
            using var agent = new AgentClient(socket);
            using var source = await AgentEvidence.ConnectAsync(agent, new Dictionary<NodeName, string>(),
                RangeBefore(DateTimeOffset.UtcNow), cancellationToken);
            return await DiagnoseAsync(source);
        }
        catch (UnknownNameException e)
        {
            throw new CommandException(ExitCode.Failure, e.Message, e);
        }
        finally
        {
            _duration = Stopwatch.GetElapsedTime(_startedAt);
        }
    }

    private async Task<DiagnosisResult> DiagnoseAsync(EvidenceSource source)
    {
        if (query is null)
            return await FailureSurvey.RunForClusterAsync(source);
        var question = new WhyQuestion(query.From, query.To, null, query.Protocol is { } name ? PacketDescription.ParseProtocol(name) : null,
            query.Protocol == ReachQuery.Ping ? null : query.Port);
        var result = await ConnectionDiagnosis.DiagnoseAsync(source, query.From, query.To, ("default", false), question.Protocol, question.Port,
            probeUser: probes ? LocalUser.Name : null);
        return NextStep.AddTo(result, source, question);
    }

    private EvidenceQuery RangeBefore(DateTimeOffset newest)
    {
        var length = ReachQuery.LookBackSpans.FirstOrDefault(span => span.Name == query?.LookBack, ReachQuery.LookBackSpans[0]).Length;
        return new EvidenceQuery((at ?? newest) - length ?? DateTimeOffset.UnixEpoch, at);
    }
}
