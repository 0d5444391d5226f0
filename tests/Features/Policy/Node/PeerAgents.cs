using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

/// <summary>Agents that share the peers of policies, around one simulated API.</summary>
internal sealed class PeerAgents(SimulatedTime time)
{
    private readonly ObservedApi _api = new(time);
    private readonly CancellationTokenSource _ending = new();
    private readonly List<Task> _running = [];

    /// <summary>Who has asked for a watch or a list of pods.</summary>
    public List<string> Watchers { get; } = [];

    /// <summary>Who has asked for a list of pods.</summary>
    public List<string> Listers { get; } = [];

    public int Nodes { get; set; } = 1;

    public ApiState State => _api.Api.State;

    public List<string> Log => _api.Lines;

    public static void Run(Func<PeerAgents, SimulatedTime, Task> test) => SimulatedLoop.Run(async time =>
    {
        var agents = new PeerAgents(time);
        await test(agents, time);
        await agents.StopAsync();
    }, TimeSpan.FromMinutes(30));

    public PeerAgent Start(string name, PeerAgent? asks)
    {
        var api = new SimulatedKubernetesApi(_api.Api.State)
        {
            Before = (request, _) =>
            {
                if (request.Kind.Plural == "pods")
                    Watchers.Add(name);
                if (request is { Kind.Plural: "pods", Verb: "LIST" })
                    Listers.Add(name);
                return Task.CompletedTask;
            },
        };
        var agent = new PeerAgent(time) { Asks = asks };
        var watched = new WatchedPeers(api, new NodeName(name), time, _api.Log<WatchedPeers>(), () => 0);
        agent.Peers = new SharedPeers(watched, agent, () => agent.IsSingleton, time, _api.Log<SharedPeers>(), () => 0)
        {
            Changed = (_, because) => agent.Reasons.Add(because),
            NodeCount = () => Nodes,
        };
        _running.Add(agent.Peers.RunAsync(_ending.Token));
        return agent;
    }

    public async Task PutAsync(string name, string app, string address, string node = "elsewhere")
    {
        _api.Api.State.LoadText($$$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{{name}}}, namespace: default, labels: {app: {{{app}}}}}
            spec: {nodeName: {{{node}}}, containers: [{name: main, image: none}]}
            """);
        await new SimulatedKubernetesApi(_api.Api.State).PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(System.Text.Encoding.UTF8.GetBytes(
            $$$"""{"status": {"phase": "Running", "podIP": "{{{address}}}"}}""")), "status", default);
    }

    private async Task StopAsync()
    {
        _ending.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(_running));
    }
}

/// <summary>An agent that asks another one, as remoting does it.</summary>
internal sealed class PeerAgent(SimulatedTime time) : IPeerSource
{
    public SharedPeers Peers { get; set; } = null!;

    public bool IsSingleton { get; set; }

    public bool HasSeat { get; set; } = true;

    public bool IsDisconnected { get; set; }

    public bool IsNextLeader { get; set; }

    public bool IsMember => HasSeat;

    /// <summary>The number of sets in each of its requests.</summary>
    public List<int> Requested { get; } = [];

    /// <summary>Whether it does not answer.</summary>
    public bool IsSilent { get; set; }

    public bool IsOlderRelease { get; set; }

    /// <summary>Awaited after each line of its pods. An <see cref="IOException"/> ends the response.</summary>
    public Func<Task> SentPods { get; set; } = () => Task.CompletedTask;

    public PeerAgent? Asks { get; set; }

    public List<string?> Reasons { get; } = [];

    public List<PolicyPeersLine> Lines { get; } = [];

    public string? Text(PeerSelector selector) => Peers.Members(selector) is { } members ? string.Join(" ", members) : null;

    public async Task UntilAsync(PeerSelector selector, params string[] members)
    {
        while (Text(selector) != string.Join(" ", members))
            await Task.Delay(TimeSpan.FromMilliseconds(100), time);
    }

    public async Task FollowAsync(
        ImmutableSortedDictionary<string, string?> sets, Action onAccepted, Action<PolicyPeersLine> onLine, CancellationToken cancellationToken)
    {
        Requested.Add(sets.Count);
        if (Asks is not { IsSilent: false } asked)
            throw new IOException("nobody answers");
        using var call = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var telling = asked.Peers.ServeAsync(sets, HasSeat, lines =>
        {
            if (asked.IsSilent)
                call.Cancel();
            else if (lines.Count == 0)
                onAccepted();
            Lines.AddRange(lines);
            foreach (var line in lines)
                onLine(line);
            return Task.CompletedTask;
        }, call.Token);
        _ = WatchAsync(asked, call);
        try
        {
            if (!await telling)
                throw new IOException("it does not know");
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new IOException("it has gone silent");
        }
        finally
        {
            call.Cancel();
        }
    }

    public async Task<bool> CopyPodsAsync(Action<PodIndexLine> onLine, CancellationToken cancellationToken)
    {
        if (Asks is { IsOlderRelease: true })
            return false;
        if (Asks is not { IsSilent: false, Peers.PodSnapshot: { } pods } asked)
            throw new IOException("nobody answers");
        foreach (var line in PodIndexLine.Of(pods))
        {
            onLine(JsonSerializer.Deserialize(JsonSerializer.Serialize(line, PodIndexJson.Default.PodIndexLine), PodIndexJson.Default.PodIndexLine)!);
            await asked.SentPods();
        }
        return true;
    }

    private async Task WatchAsync(PeerAgent asked, CancellationTokenSource call)
    {
        while (!asked.IsSilent && !call.IsCancellationRequested)
            await Task.Delay(TimeSpan.FromSeconds(1), time);
        if (!call.IsCancellationRequested)
            call.Cancel();
    }
}
