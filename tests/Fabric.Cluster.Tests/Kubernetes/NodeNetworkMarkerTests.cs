using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Cluster.Kubernetes;
using Fabric.Kubernetes;
using Fabric.KubernetesApi;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

/// <summary>What the holder of the singletons writes to the NodeNetworks of nodes without an agent.</summary>
public sealed class NodeNetworkMarkerTests
{
    private static readonly NodeName NodeA = new("node-a");

    [Fact]
    public void The_NodeNetwork_of_an_unreachable_agent_shows_the_reason_and_time() => Play(async world =>
    {
        var since = world.Time.GetUtcNow();
        world.Say(MemberState.Unreachable, "its lease has not been renewed in time");
        await world.Until(() => world.Ready.Status == "Unknown");
        Assert.Equal(("AgentUnreachable", $"its lease has not been renewed in time (since {since:yyyy-MM-dd HH:mm:ss}Z)"),
            (world.Ready.Reason, world.Ready.Message));
        Assert.Equal(since.ToUnixTimeSeconds(), world.Ready.LastTransitionTime!.Value.ToUnixTimeSeconds());
        // What else the agent has said stays.
        Assert.Equal((3, "True"), (world.Status.Attachments, world.Status.Conditions.Single(c => c.Type == "ClusterStore").Status));
        Assert.Equal(1, world.Writes);
        await Task.Delay(TimeSpan.FromMinutes(20), world.Time);
        Assert.Equal(1, world.Writes);
    });

    [Fact]
    public void An_agent_that_has_stopped_has_half_a_minute_to_start_again() => Play(async world =>
    {
        world.Say(MemberState.Down, "its agent has stopped; its pods stay");
        await Task.Delay(TimeSpan.FromSeconds(20), world.Time);
        world.Say(null, "");
        await Task.Delay(TimeSpan.FromMinutes(1), world.Time);
        Assert.Equal(0, world.Writes);
        world.Say(MemberState.Down, "its agent has stopped; its pods stay");
        await world.Until(() => world.Ready is { Status: "False", Reason: "AgentStopped" });
        world.Say(MemberState.Removed, "it left for good");
        await world.Until(() => world.Ready is { Status: "False", Reason: "NotMember" });
    });

    [Fact]
    public void The_condition_of_an_agent_that_lost_only_the_cluster_store_is_rarely_overwritten() => Play(async world =>
    {
        world.Say(MemberState.Unreachable, "its lease has not been renewed in time");
        for (var minute = 0; minute < 20; minute++)
        {
            await Task.Delay(TimeSpan.FromMinutes(1), world.Time);
            if (world.Ready.Status == "Unknown")
                world.AgentWrites();
        }
        Assert.InRange(world.Writes, 3, 5);
    });

    [Fact]
    public void A_concurrent_write_by_the_agent_is_not_overwritten_with_stale_conditions() => Play(async world =>
    {
        world.BeforePatch = () => world.AgentWrites(attachments: 4, store: "False");
        world.Say(MemberState.Unreachable, "its lease has not been renewed in time");
        await world.Until(() => world.Ready.Status == "Unknown");
        Assert.Equal((4, "False"), (world.Status.Attachments, world.Status.Conditions.Single(c => c.Type == "ClusterStore").Status));
    });

    [Fact]
    public void A_missing_write_permission_is_logged_once() => Play(async world =>
    {
        world.IsForbidden = true;
        world.Say(MemberState.Unreachable, "its lease has not been renewed in time");
        await Task.Delay(TimeSpan.FromMinutes(5), world.Time);
        Assert.Contains("the NodeNetworks of unreachable agents can't be updated", Assert.Single(world.Troubles), StringComparison.Ordinal);
        world.IsForbidden = false;
        await world.Until(() => world.Ready.Status == "Unknown");
    });

    [Fact]
    public void A_restored_NodeNetwork_is_deleted_unless_its_Node_registers() => Play(async world =>
    {
        world.Restore("gone");
        world.Restore("late");
        await Task.Delay(TimeSpan.FromSeconds(90), world.Time);
        Assert.Equal(["gone", "late", "node-a"], await world.ListNamesAsync());

        world.Register("late");
        await Task.Delay(TimeSpan.FromMinutes(1), world.Time);
        Assert.Equal(["late", "node-a"], await world.ListNamesAsync());
    });

    private static void Play(Func<World, Task> act) => SimulatedLoop.Run(async time =>
    {
        var world = new World(time);
        using var ending = new CancellationTokenSource();
        var run = world.Objects.RunAsync(ending.Token);
        await act(world);
        ending.Cancel();
        await run;
    }, TimeSpan.FromHours(1));

    private sealed class World
    {
        private readonly ApiState _state;

        public World(SimulatedTime time)
        {
            Time = time;
            _state = ApiState.Start(time);
            _state.Load([Path.Combine(AppContext.BaseDirectory, "crds", "nodenetworks.yaml")]);
            Register("node-a");
            Restore("node-a");
            AgentWrites();
            Objects = new KubernetesNodeObjects(
                new SimulatedKubernetesApi(_state) { Before = BeforeAsync }, new WorkQueues(time), new CallbackLogger(Troubles.Add));
        }

        public SimulatedTime Time { get; }

        public KubernetesNodeObjects Objects { get; }

        public List<string> Troubles { get; } = [];

        public int Writes { get; private set; }

        public bool IsForbidden { get; set; }

        /// <summary>Called once.</summary>
        public Action? BeforePatch { get; set; }

        public NodeNetworkStatus Status => new SimulatedKubernetesApi(_state)
            .GetAsync(NodeNetworkObject.Resource, null, NodeA.Value, default).GetAwaiter().GetResult().Status!;

        public ObjectCondition Ready => Status.Conditions.Single(c => c.Type == "Ready");

        public void Register(string node) => _state.LoadText($$"""{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "{{node}}"} }""");

        public void Restore(string node) =>
            _state.LoadText($$"""{"apiVersion": "fabric.cni.dev/v1alpha1", "kind": "NodeNetwork", "metadata": {"name": "{{node}}"} }""");

        public ValueTask<List<string?>> ListNamesAsync() => new SimulatedKubernetesApi(_state)
            .ListAllAsync(NodeNetworkObject.Resource, ObjectQuery.All, 10, default).Select(network => network.Metadata.Name).ToListAsync();

        /// <param name="state">Null: the agent is there.</param>
        public void Say(MemberState? state, string reason) => Objects.SetAbsentAgents(state is { } s
            ? ImmutableSortedDictionary<NodeName, AbsentAgent>.Empty.Add(NodeA, new AbsentAgent(s, reason, Time.GetUtcNow()))
            : ImmutableSortedDictionary<NodeName, AbsentAgent>.Empty);

        public void AgentWrites(int attachments = 3, string store = "True") =>
            new SimulatedKubernetesApi(_state).PatchAsync(NodeNetworkObject.Resource, null, NodeA.Value, new ApiPatch.Merge(
                System.Text.Encoding.UTF8.GetBytes(new JsonObject
                {
                    ["status"] = new JsonObject
                    {
                        ["attachments"] = attachments,
                        ["conditions"] = new JsonArray(
                            new JsonObject { ["type"] = "Ready", ["status"] = "True", ["reason"] = "PodsAttach" },
                            new JsonObject { ["type"] = "ClusterStore", ["status"] = store }),
                    },
                }.ToJsonString())), "status", default).GetAwaiter().GetResult();

        public async Task Until(Func<bool> isTrue)
        {
            while (!isTrue())
                await Task.Delay(TimeSpan.FromSeconds(1), Time);
        }

        private Task BeforeAsync(ApiRequest request, CancellationToken cancellationToken)
        {
            if (request.Verb != "PATCH")
                return Task.CompletedTask;
            if (IsForbidden)
                throw new KubernetesException($"{request}", ApiFault.Forbidden, "not yours", hadNoEffect: true);
            Writes++;
            var once = BeforePatch;
            BeforePatch = null;
            once?.Invoke();
            return Task.CompletedTask;
        }
    }
}
