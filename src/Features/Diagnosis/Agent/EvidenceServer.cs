using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.FlowRecords;
using Fabric.FlowRecords.Agent;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>The admin routes that serve this node's evidence: the recorded facts from which <c>fabric why</c> diagnoses connections.</summary>
/// <param name="traffic">Null if flow records are off.</param>
internal sealed class EvidenceServer(
    NodeReader reader, EventLoop loop, EvidenceRecorder recorder, ListenerScanner scanner, RouteScanner routes, BridgeDropMonitor drops,
    TimeProvider time, ITrafficFile? traffic = null) : IAdminRoutes
{
    private const string UnstoredGap = "its newest connections are not stored yet, because Open vSwitch or conntrack answers slowly";

    /// <summary>Half of what a client waits. A hung Open vSwitch blocks the flow records, and that is when the other evidence matters.</summary>
    private static readonly TimeSpan s_trafficTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Limits concurrent queries, because each loads its whole time range into memory.</summary>
    private readonly SemaphoreSlim _queries = new(2);

    /// <summary>A flush of the flow records that has outlasted its timeout. Later queries don't wait for it again.</summary>
    private volatile Task _overdueFlush = Task.CompletedTask;

    public IEnumerable<AdminRoute> Routes =>
    [
        Serve(EvidenceRoutes.Pods, null), Serve(EvidenceRoutes.Name, null), Serve(EvidenceRoutes.Service, recorder.FlushAsync),
        Serve(EvidenceRoutes.Node, FlushAllAsync), Serve(EvidenceRoutes.Attempts, FlushAllAsync), Serve(EvidenceRoutes.Addresses, null),
        Serve(EvidenceRoutes.Contacts, FlushAllAsync), Serve(EvidenceRoutes.Prefixes, null),
        new(AdminPaths.Events, ServeEventsAsync)
        {
            When = request => JournalRoutes.EventQueryOf(request, time.GetUtcNow()).IsForJournalOf(EvidenceJournal.Instance.Events),
            ChecksParameters = true,
        },
    ];

    /// <param name="flush">Flushes buffered evidence to disk.</param>
    private AdminRoute Serve<T>(EvidenceRoute<T> route, Func<Task>? flush) => new(route.Path, async request =>
    {
        await _queries.WaitAsync(request.Aborted);
        try
        {
            var query = EvidenceQuery.Parse(name => request[name], time.GetUtcNow());
            if (flush is not null)
                await loop.RunAsync(flush);
            var isBehind = !_overdueFlush.IsCompleted;
            var result = await Task.Run(() => route.ReadAsync(reader.JournalPath, query, request.Aborted), request.Aborted);
            if (result is NodeAttempts { Failure: { } failure })
                traffic?.Report(failure);
            if (isBehind && result is NodeAttempts attempts && attempts with { Gaps = attempts.Gaps.Add(EvidenceGap.Always(UnstoredGap)) } is T withGap)
                result = withGap;
            if (result is NodeAnswer answer && answer with { Now = time.GetUtcNow() } is T dated)
                result = dated;
            await request.WriteAsync(result, route.Json);
        }
        catch (TrafficFilterException e)
        {
            throw new AdminException(400, e.Message, e.Parameter, e.Value);
        }
        catch (Exception e) when (e is HistoryException or JournalException)
        {
            throw new AdminException(503, e.Message);
        }
        finally
        {
            _queries.Release();
        }
    }, EvidenceQuery.Parameters);

    private Task ServeEventsAsync(AdminRequest request)
    {
        var (query, catalog) = (JournalRoutes.EventQueryOf(request, time.GetUtcNow()), EvidenceJournal.Instance.Events.SeparateCatalog!);
        var events = recorder.Events ?? throw new AdminException(400, "this agent has recorded no evidence yet", "kind", query.Kind);
        return new EventStream(events, catalog, query, new EventFilter(query, catalog)).WriteAsync(request.Context.Response, request.Aborted);
    }

    private async Task FlushAllAsync()
    {
        await FlushTrafficAsync();
        drops.Flush(isQuery: true);
        scanner.AddHost();
        await scanner.FlushAsync();
        await routes.FlushAsync();
        await recorder.FlushAsync();
    }

    private async Task FlushTrafficAsync()
    {
        if (traffic is null || !_overdueFlush.IsCompleted)
            return;
        var flush = traffic.FlushAsync(CancellationToken.None);
        try
        {
            await flush.WaitAsync(s_trafficTimeout, time);
        }
        catch (TimeoutException) when (!flush.IsFaulted)
        {
            _overdueFlush = flush;
        }
    }
}
