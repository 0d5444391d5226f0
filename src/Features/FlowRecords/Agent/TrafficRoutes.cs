using Fabric.Actors;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;

namespace Fabric.FlowRecords.Agent;

/// <summary>The admin route of <c>fabric observe</c>.</summary>
/// <param name="recorder">Null if flow records are off.</param>
internal sealed class TrafficRoutes(NodeOptions options, EventLoop loop, TimeProvider time, TrafficRecorder? recorder = null) : IAdminRoutes
{
    /// <summary>Limits concurrent queries, because each holds all flows of its time range in memory.</summary>
    private readonly SemaphoreSlim _queries = new(2);

    public IEnumerable<AdminRoute> Routes => [new(TrafficResult.Path, HandleAsync, TrafficQuery.Parameters)];

    private async Task HandleAsync(AdminRequest request)
    {
        var query = Parse(request);
        if (recorder is null)
            throw new AdminException(503, "this agent keeps no flow records: start it with --flow-records on");
        await _queries.WaitAsync(request.Aborted);
        try
        {
            var path = await loop.RunAsync(() => recorder.FlushAsync(request.Aborted));
            var result = await Task.Run(() => TrafficReader.Read(path, options.NodeName, query, request.Aborted), request.Aborted);
            if (query.Filter.OnlyFailed)
                result = result with { Records = result.Records.RemoveAll(record => !record.HasFailed) };
            await request.WriteAsync(result, TrafficJson.Default.TrafficResult);
        }
        catch (JournalException e) when (e.IsDamage)
        {
            recorder.Report(e);
            throw new AdminException(503, $"the file of flow records is damaged, and the agent replaces it: ask again ({e.Message})");
        }
        finally
        {
            _queries.Release();
        }
    }

    private TrafficQuery Parse(AdminRequest request)
    {
        try
        {
            return TrafficQuery.Parse(name => request[name], time.GetUtcNow());
        }
        catch (TrafficFilterException e)
        {
            throw new AdminException(400, e.Message, e.Parameter, e.Value);
        }
    }
}
