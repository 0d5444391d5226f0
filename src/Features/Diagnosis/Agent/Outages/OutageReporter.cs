using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.CommandLine;
using Fabric.DomainNames;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Diagnosis.Agent;

/// <summary>Tells a workload, by an Event and a metric, when connections that used to work fail, and when they work again. Lives on the event loop.</summary>
/// <param name="findPod">A pod of this node, by its namespace and name.</param>
/// <param name="nodeCount">The size of the cluster.</param>
internal sealed class OutageReporter(OutageEvents events, AskWhy ask, Func<string, string, PodSummary?> findPod, Func<int> nodeCount,
    Func<double> random, bool showsNamespaces, WorkQueues queues, ILogger<OutageReporter> log) : IAgentPart, ITrafficListener, IMetricSource
{
    /// <summary>The limits for each <see cref="s_window"/>. A node's death makes many workloads fail at once.</summary>
    public const int MaxWarnings = 10, MaxQuestions = 40;

    private static readonly TimeSpan s_window = TimeSpan.FromMinutes(10), s_maxJitter = TimeSpan.FromSeconds(12), s_retryTime = TimeSpan.FromSeconds(20);

    private readonly WorkQueue _queue = queues.Create(new WorkQueueOptions("outage-events"));
    private readonly FailureStreaks _streaks = new();
    private readonly Dictionary<string, Outage> _outages = [];
    private readonly List<DateTimeOffset> _warnings = [], _questions = [];
    private readonly DateTimeOffset _startedAt = queues.Time.GetUtcNow();
    private volatile string[][] _series = [];

    private DateTimeOffset Now => queues.Time.GetUtcNow();

    public void Add(IReadOnlyCollection<TrafficRecord> records, IReadOnlyCollection<TrafficLoss> losses)
    {
        _streaks.Add(records, Now);
        foreach (var workload in _streaks.Workloads.Where(workload => !_outages.ContainsKey(workload) && FindStreak(workload) is not null))
            _outages[workload] = new Outage { DueAt = Now + Jitter() };
        if (_outages.Count > 0)
            _queue.Add();
    }

    public Task RunAsync(CancellationToken cancellationToken) => _queue.RunAsync(HandleNextAsync, cancellationToken);

    public Task FlushAsync() => _queue.FlushAsync();

    public Task CollectAsync(NodeMetrics metrics, AgentStatus status, CancellationToken cancellationToken)
    {
        metrics.Set("fabric_workloads_failing", "Workloads whose connections used to work and fail now, as this agent has reported them in an Event.",
            ["cause", "explanation", "source_namespace", "source_workload"],
                _series.GroupBy(labels => string.Join(',', labels), (_, same) => (same.First(), (double)same.Count())));
        return Task.CompletedTask;
    }

    private bool TryTake(List<DateTimeOffset> uses, int limit)
    {
        uses.RemoveAll(time => (Now - time).Duration() > s_window);
        if (uses.Count >= limit)
            return false;
        uses.Add(Now);
        return true;
    }

    /// <summary>However many agents see the same outage, only a few come before the first one's Event (the exponential timers of RFC 5401).</summary>
    private TimeSpan Jitter()
    {
        var nodes = Math.Max(2, nodeCount());
        var longest = Math.Min(s_maxJitter.TotalSeconds, nodes * 0.5);
        return TimeSpan.FromSeconds(longest * Math.Log(1 + random() * (nodes - 1), nodes));
    }

    /// <summary>
    /// A failure of DNS comes first, because others follow from it. Whether a new pod's connection used to work is known only to other nodes.
    /// </summary>
    private FailureStreak? FindStreak(string workload) => _streaks.OutagesOf(workload)
        .Where(streak => streak.HasWorked || streak.First - _startedAt < s_window / 5 || streak.First - PodOf(streak)?.CreatedAt < s_window / 5)
        .MaxBy(streak => (streak.HasWorked, streak.Flow.Port == DnsLayout.DnsPort, streak.Failures));

    private PodSummary? PodOf(FailureStreak streak) => findPod(streak.Flow.Source.Namespace!, streak.Flow.Source.Pod!);

    private async ValueTask<WorkResult> HandleNextAsync(CancellationToken cancellationToken)
    {
        foreach (var (workload, waiting) in _outages)
        {
            // Its end need not wait for the next renewal, and news needs no long pause.
            var streak = FindStreak(workload);
            var hasChanged = waiting.WasFailing != streak is not null || streak?.HasWorked == true && waiting.IsDismissed;
            if (hasChanged && waiting.DueAt > Now + s_maxJitter + s_retryTime)
                waiting.DueAt = Now + (waiting.Incident is null ? s_retryTime : default);
        }
        if (_outages.OrderBy(entry => entry.Value.DueAt).FirstOrDefault() is not (var name, { } outage))
            return WorkResult.Done;
        if (outage.DueAt > Now)
            return WorkResult.RequeueAfter(outage.DueAt - Now);
        try
        {
            var streak = FindStreak(name);
            (outage.WasFailing, outage.IsDismissed, outage.WaitingSince) = (streak is not null, false, streak is null ? outage.WaitingSince : null);
            if (await (streak is null ? EndAsync(outage, cancellationToken) : WarnAsync(outage, streak, cancellationToken)) is { } pause)
                outage.DueAt = Now + pause;
            else
                _outages.Remove(name);
        }
        catch (KubernetesException e)
        {
            log.LogInformation("the Event about the connections of {Workload} could not be written: {Reason}", name, e.Message);
            outage.DueAt = Now + s_retryTime;
            if (!e.IsTransient && !outage.WasFailing)
                _outages.Remove(name);
        }
        _series = [.. from entry in _outages
                      where entry.Value.Incident is not null
                      let parts = showsNamespaces ? entry.Key.Split('/') : ["", ""]
                      select new[] { entry.Value.Incident!.Cause, entry.Value.Incident.Explanation ?? "", parts[0], parts[1] }];
        return WorkResult.RequeueAfter(TimeSpan.Zero);
    }

    /// <returns>When to look again.</returns>
    private async Task<TimeSpan?> WarnAsync(Outage outage, FailureStreak streak, CancellationToken cancellationToken)
    {
        if (outage.Workload is null && PodOf(streak) is { } pod && await events.FindCreationAsync(pod.Namespace, cancellationToken) is { } created)
            (outage.Workload, outage.Team) = (await events.FindWorkloadAsync(pod, cancellationToken),
                new TeamScope(pod.Namespace, created, TimeSpan.FromDays(1)));
        if (outage is not { Workload: { } workload, Team: { } team })
            return OutageEvents.RenewInterval;
        var (warning, isOpen) = await events.ReadAsync(workload, cancellationToken);
        var (isOwn, question) = (outage.Incident is not null && isOpen, TeamQuestion.About(workload, streak.Flow, team));
        outage.Question = isOwn ? outage.Question : question;
        if (isOpen && !isOwn && events.IsFresh(warning!))
            return OutageEvents.RenewInterval;
        _warnings.RemoveAll(time => (Now - time).Duration() > s_window);
        if (!isOpen && _warnings.Count >= MaxWarnings)
            return s_retryTime;
        // Standing failures of new pods must leave room for those that have worked.
        var answer = TryTake(_questions, streak.HasWorked ? MaxQuestions : MaxQuestions / 4) ? await ask(question, cancellationToken) : null;
        var incident = answer is { IsFailing: true } ? answer.Incidents.FirstOrDefault(ongoing => ongoing.To is null) : null;
        if (!isOwn && (answer is null ? !streak.HasWorked : incident is null || !streak.HasWorked && incident.LastSuccess is null))
        {
            (outage.Incident, outage.IsDismissed) = (null, !streak.HasWorked);
            return streak.HasWorked ? s_retryTime : 3 * s_window;
        }
        var message = incident is not null
            ? $"{answer!.Summary}{(incident.LikelyCause is { } inference ? $" Likely cause: {inference}" : "")} {Details(question)}"
            : isOwn ? warning!.Message
            : $"Connections to {question.Question.Target} fail since {DiagnosisText.Time(streak.First)}, and could not be diagnosed. {Details(question)}";
        var isWritten = await events.WriteAsync(workload, OutageEvents.Failing, warning, message, isNew: !isOpen, cancellationToken);
        outage.Incident = isWritten ? incident ?? outage.Incident ?? new WhyIncident("unknown") : null;
        outage.Question = incident is null ? outage.Question : question;
        if (isWritten && !isOpen)
            _warnings.Add(Now);
        return OutageEvents.RenewInterval;

        static string Details(TeamQuestion asked) => $"Details: {asked.Question.ToCommand("why", null, keepsScheme: true)}";
    }

    /// <summary>This node's pods no longer fail. Those of other nodes may, so the answer for the whole workload decides.</summary>
    /// <returns>When to look again; null if the outage is over.</returns>
    private async Task<TimeSpan?> EndAsync(Outage outage, CancellationToken cancellationToken)
    {
        if (outage is not { Workload: { } workload, Question: { } question } || await events.ReadAsync(workload, cancellationToken) is not ({ } warning, true))
            return null;
        // Another agent's warning may be about another destination. It is this agent's to end only if it is no longer renewed.
        if (outage.Incident is null && events.IsFresh(warning))
        {
            outage.WaitingSince ??= Now;
            return warning.LastTimestamp > outage.WaitingSince ? null : OutageEvents.RenewInterval;
        }
        if (!TryTake(_questions, MaxQuestions))
            return s_retryTime;
        var answer = await ask(question, cancellationToken);
        if (answer is { Status: DiagnosisStatus.Works or DiagnosisStatus.Allowed })
            await events.RestoreAsync(workload, answer.Summary, cancellationToken);
        else if (answer is { Status: not DiagnosisStatus.Gone } && outage.Incident is not null && events.IsFresh(warning))
            return s_retryTime + s_maxJitter;
        return null;
    }

    private sealed class Outage
    {
        public required DateTimeOffset DueAt { get; set; }

        public bool WasFailing { get; set; } = true;

        /// <summary>Whether it was found never to have worked.</summary>
        public bool IsDismissed { get; set; }

        /// <summary>Since when it has ended here, while another agent's warning is open.</summary>
        public DateTimeOffset? WaitingSince { get; set; }

        public InvolvedObject? Workload { get; set; }

        public TeamScope? Team { get; set; }

        public TeamQuestion? Question { get; set; }

        /// <summary>Null unless this agent has written the warning.</summary>
        public WhyIncident? Incident { get; set; }
    }
}
