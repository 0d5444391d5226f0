using Fabric.Agent.Endpoints;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.DomainNames.Agent;

/// <summary>The admin routes for DNS answers and their events.</summary>
internal sealed class DnsRoutes(NodeReader reader, AnswerLearner learner, DnsRecorder recorder, TrustedResolvers resolvers, TimeProvider time) : IAdminRoutes
{
    public IEnumerable<AdminRoute> Routes =>
    [
        new(DomainNamesFeature.Path, GetDomainsAsync, "at"),
        new(AdminPaths.Events, GetEventsAsync)
        {
            When = request => JournalRoutes.EventQueryOf(request, time.GetUtcNow()).IsForJournalOf(DnsHistory.Instance.Events),
            ChecksParameters = true,
        },
    ];

    private async Task GetDomainsAsync(AdminRequest request)
    {
        var result = request["at"] is { } at
            ? await reader.ReadPastAsync(at, past => DomainsResult.ReadAsync(past, request.Aborted), request.Aborted)
            : await ReadCurrentAsync(request.Aborted);
        await request.WriteAsync(result, DomainsResultJson.Default.DomainsResult);
    }

    /// <summary>Reads the current answers from the learner, because renewed answers reach the recorder with a delay.</summary>
    private async Task<DomainsResult> ReadCurrentAsync(CancellationToken cancellationToken)
    {
        var (pods, trusted) = await reader.OnLoopAsync(() => Task.FromResult((
            learner.Pods.Select(pod => new PodAnswersChanged(pod.Attachment, pod.Pod, [.. pod.Answers.All], [], [])).ToArray(), resolvers.All)),
            cancellationToken);
        return DomainsResult.Of((await reader.ReadAsync(cancellationToken)).CurrentState, DnsState.Empty.Apply(new DnsAnswersChanged([.. pods], [])), trusted);
    }

    private Task GetEventsAsync(AdminRequest request)
    {
        var query = JournalRoutes.EventQueryOf(request, time.GetUtcNow());
        var events = recorder.Events
            ?? throw new AdminException(400, "this agent has read no DNS answers: no rule has domain names, and --dns-records is off", "kind", query.Kind);
        return new EventStream(events, DnsEvents.Catalog, query, new EventFilter(query, DnsEvents.Catalog))
            .WriteAsync(request.Context.Response, request.Aborted);
    }
}
