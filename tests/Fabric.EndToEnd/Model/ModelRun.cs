using System.Diagnostics;
using Fabric.Lab;

namespace Fabric.EndToEnd.Model;

/// <summary>Applies each operation to the model and to the real cluster, and compares the two with packets.</summary>
internal sealed class ModelRun(RealCluster cluster) : IDisposable
{
    /// <summary>Far above what an operation causes, and below what a loop writes before it is slowed.</summary>
    private const int MaxEvents = 400;

    private static readonly TimeSpan s_replyTimeout = TimeSpan.FromSeconds(1), s_silence = TimeSpan.FromMilliseconds(250);

    /// <summary>Conntrack forgets an idle UDP flow after 30 s.</summary>
    private static readonly TimeSpan s_maxUdpPause = TimeSpan.FromSeconds(20);

    private readonly Dictionary<Route, EchoClient> _connections = [];
    private int _steps;
    private long _probedAt = Stopwatch.GetTimestamp();

    public ClusterModel Model { get; private set; } = ClusterModel.Empty;

    public PredictionCount Predictions { get; private set; }

    public async Task StepAsync(Operation operation)
    {
        var (before, after) = (Model, Model.After(operation));
        ModelPrediction? prediction = null;
        await UntilNoneAsync("what-if predicts the result", async () =>
            (prediction = new ModelPrediction(before, operation, await cluster.WhatIfAsync(before, after), cluster.HasEverResolved))
            .FindDifferences(_connections.Keys));
        Predictions += prediction!.Count();
        var events = await cluster.CountEventsAsync();
        await cluster.ApplyAsync(operation);
        Model = after;
        Close(route => Ends(operation, route) || before.UsesEgressIp(route) != after.UsesEgressIp(route)
            // TCP has backed off while the connection was cut, and conntrack may have forgotten it.
            || !before.Allows(route, isNew: false) && after.Allows(route, isNew: false));
        if (operation is Visit visit)
            await UntilNoneAsync("the long connections are opened", () => ConnectAsync(visit));
        await UntilNoneAsync("the cluster behaves like the model", () => CompareAsync(events));
        if (NextRouteToAsk(before) is { } asked)
            await UntilNoneAsync("fabric why agrees with the packets", async () => [await CompareDiagnosisAsync(asked, prediction.CauseOf(asked))]);
    }

    public void Dispose() => Close(_ => true);

    private static async Task UntilNoneAsync(string what, Func<Task<IEnumerable<string?>>> findDifferences)
    {
        string[] differences = [];
        try
        {
            await LabWait.UntilAsync(async () => (differences = [.. (await findDifferences()).OfType<string>()]).Length == 0, what, TimeSpan.FromSeconds(60));
        }
        catch (LabException e)
        {
            throw new EndToEndException($"{e.Message}\n  {string.Join("\n  ", differences)}", e);
        }
    }

    /// <summary>Whether the manual lets an operation end a connection that policies allow.</summary>
    private bool Ends(Operation operation, Route route) => operation switch
    {
        ReplacePod pod => pod.Name == route.Pod || pod.Name == ClusterModel.Web && !route.IsExternal,
        SetService => !route.IsExternal,
        // The egress IP may move.
        RestartAgent => Model.UsesEgressIp(route),
        RestartSwitch => Model.UsesEgressIp(route) || cluster.IsUserspace && route.IsUdp,
        _ => false,
    };

    private async Task<IEnumerable<string?>> ConnectAsync(Visit visit)
    {
        // On a busy machine, the last answer may have expired already.
        await cluster.ApplyAsync(visit);
        var (resolved, host) = (Model.After(visit with { Expires = false }), ClusterModel.Zone[visit.Name].Host);
        // kube-proxy deletes conntrack's entries for UDP Services whenever it syncs.
        var routes = Model.Routes.Where(route => route.Pod == visit.Pod && (host == Host.LoadBalancer ? !route.IsExternal && !route.IsUdp : route.Host == host))
            .Where(route => resolved.Allows(route, isNew: true) && !_connections.ContainsKey(route)).ToArray();
        foreach (var route in routes)
            _connections[route] = cluster.Open(route);
        var differences = await Task.WhenAll(routes.Select(route => ProbeAsync(route, _connections[route], isNew: false)));
        Close(routes.Where((_, at) => differences[at] is not null).Contains);
        return differences;
    }

    private async Task<IEnumerable<string?>> CompareAsync(long eventsBefore)
    {
        if (Stopwatch.GetElapsedTime(_probedAt) > s_maxUdpPause)
            Close(route => route.IsUdp && Model.Allows(route, isNew: false));
        _probedAt = Stopwatch.GetTimestamp();
        var events = await cluster.CountEventsAsync();
        Assert.True(events - eventsBefore < MaxEvents, $"the journals do not come to rest: the operation has caused {events - eventsBefore} events");
        var differences = await Task.WhenAll([.. Model.Routes.Select(ProbeNewAsync), .. _connections.Select(c => ProbeAsync(c.Key, c.Value, isNew: false))]);
        return differences.Append(await cluster.CountEventsAsync() == events ? null : "the journals still grow");
    }

    /// <summary>One of the routes whose verdict the operation has changed, or else any, in turn.</summary>
    private Route? NextRouteToAsk(ClusterModel before)
    {
        const int Stride = 7;
        var changed = Model.Routes.Intersect(before.Routes).Where(route => before.Allows(route, isNew: true) != Model.Allows(route, isNew: true)).ToArray();
        return (changed.Length > 0 ? changed : [.. Model.Routes]) is [_, ..] routes ? routes[++_steps * Stride % routes.Length] : null;
    }

    /// <param name="predicted">The cause for which <c>what-if</c> said that the route would break; null if it did not.</param>
    private async Task<string?> CompareDiagnosisAsync(Route route, string? predicted)
    {
        if (await ProbeNewAsync(route) is { } difference)
            return difference;
        var answer = await cluster.DiagnoseAsync(route);
        if (Model.Allows(route, isNew: true))
            return $"{answer["status"]}" == "works" ? null : $"{route} works, but the answer is: {answer["summary"]}";
        var cause = $"{answer["status"]}" == "fails" ? $"{answer["incidents"]![0]!["cause"]}" : "";
        return !Model.CausesOf(route).Contains(cause) ? $"{route} fails by {string.Join(" or ", Model.CausesOf(route))}, but the answer is: {answer["summary"]}"
            : cause != (predicted ?? cause) ? $"{route} fails by {cause}, but what-if has predicted {predicted}" : null;
    }

    private async Task<string?> ProbeNewAsync(Route route)
    {
        using var client = cluster.Open(route);
        return await ProbeAsync(route, client, isNew: true);
    }

    private async Task<string?> ProbeAsync(Route route, EchoClient client, bool isNew)
    {
        var (isAllowed, connection) = (Model.Allows(route, isNew), $"{(isNew ? "a new" : "the long")} connection {route}");
        if (await client.AskAsync(isAllowed ? s_replyTimeout : s_silence) is not { } source)
            return isAllowed ? $"{connection} is allowed, but fails" : null;
        if (!isAllowed)
            return $"{connection} is denied, but works";
        var expected = Model.UsesEgressIp(route) ? ModelLab.EgressIp(route.IsV6) : cluster.NodeAddressOf(route);
        return route.IsExternal && !source.Equals(expected) ? $"{connection} comes from {source}, not from {expected}" : null;
    }

    private void Close(Func<Route, bool> isClosed)
    {
        foreach (var route in _connections.Keys.Where(isClosed).ToArray())
        {
            _connections[route].Dispose();
            _connections.Remove(route);
        }
    }
}
