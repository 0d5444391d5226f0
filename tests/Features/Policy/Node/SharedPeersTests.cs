using System.Collections.Immutable;
using Fabric.Cluster.Tests;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.KubernetesApi;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

/// <summary>Agents that let one of them watch all pods.</summary>
public sealed class SharedPeersTests
{
    private static readonly PeerSelector Web = PeerSelector.Parse("pods app=web in namespace default");

    private static readonly PeerSelector Db = PeerSelector.Parse("pods app=db in namespace default");

    [Fact]
    public void Only_the_agent_with_the_singletons_watches_all_pods_and_tells_the_others() => Run(async (api, _) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        holder.IsSingleton = true;
        member.Asks = holder;
        member.Peers.Follow([Web]);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        await member.UntilAsync(Web, "10.244.9.1/32");
        await api.PutAsync("web-1", "web", "10.244.9.2");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32");
        Assert.Equal("Pod default/web-1 changed", member.Reasons[^1]);
        await api.PutAsync("web-0", "other", "10.244.9.1");
        await member.UntilAsync(Web, "10.244.9.2/32");
        member.Peers.Follow([Web, Db]);
        await api.PutAsync("db-0", "db", "10.244.9.3");
        await member.UntilAsync(Db, "10.244.9.3/32");
        Assert.True(holder.Peers.IsWatching);
        Assert.False(member.Peers.IsWatching);
        Assert.DoesNotContain(api.Watchers, w => w == "b");
    });

    [Fact]
    public void A_set_that_the_telling_agent_follows_itself_is_told_without_a_change() => Run(async (api, time) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        (holder.IsSingleton, member.Asks) = (true, holder);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        holder.Peers.Follow([Web]);
        await holder.UntilAsync(Web, "10.244.9.1/32");
        await Task.Delay(TimeSpan.FromSeconds(5), time);
        member.Peers.Follow([Web]);
        await member.UntilAsync(Web, "10.244.9.1/32");
        Assert.False(member.Peers.IsWatching);
    });

    [Fact]
    public void What_was_told_holds_while_the_singletons_move() => Run(async (api, time) =>
    {
        var (first, second, member) = (api.Start("a", null), api.Start("b", null), api.Start("c", null));
        first.IsSingleton = true;
        (member.Asks, second.Asks) = (first, first);
        member.Peers.Follow([Web]);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        await member.UntilAsync(Web, "10.244.9.1/32");
        first.IsSingleton = false;
        first.IsSilent = true;
        await Task.Delay(TimeSpan.FromMinutes(1), time);
        Assert.Equal("10.244.9.1/32", member.Text(Web));
        Assert.False(member.Peers.IsWatching);
        second.IsSingleton = true;
        member.Asks = second;
        await Task.Delay(TimeSpan.FromSeconds(30), time);
        await api.PutAsync("web-1", "web", "10.244.9.2");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32");
        // The new one had only to say what was different.
        Assert.DoesNotContain(member.Lines.Skip(1), l => l.Whole);
    });

    [Fact]
    public void An_agent_that_nobody_tells_watches_all_pods_itself_after_some_seconds() => Run(async (api, time) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        (holder.IsSingleton, holder.IsSilent, member.Asks) = (true, true, holder);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        member.Peers.Follow([Web]);
        await Task.Delay(SharedPeers.FirstWithin / 2, time);
        Assert.Null(member.Peers.Members(Web));
        await member.UntilAsync(Web, "10.244.9.1/32");
        Assert.True(member.Peers.IsWatching);
        holder.IsSilent = false;
        while (member.Peers.IsWatching)
            await Task.Delay(TimeSpan.FromSeconds(1), time);
        Assert.Equal("10.244.9.1/32", member.Text(Web));
        await api.PutAsync("web-1", "web", "10.244.9.2");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32");
    });

    [Fact]
    public void An_agent_that_is_cut_off_watches_all_pods_itself_until_it_is_told_again() => Run(async (api, time) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        (holder.IsSingleton, member.Asks) = (true, holder);
        member.Peers.Follow([Web]);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        await member.UntilAsync(Web, "10.244.9.1/32");
        var cutAt = time.Elapsed;
        (holder.IsSilent, member.IsCutOff) = (true, true);
        await api.PutAsync("web-1", "web", "10.244.9.2");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32");
        Assert.True(time.Elapsed - cutAt < SharedPeers.FirstWithin, $"took {time.Elapsed - cutAt}");
        (holder.IsSilent, member.IsCutOff) = (false, false);
        while (member.Peers.IsWatching)
            await Task.Delay(TimeSpan.FromSeconds(1), time);
        await api.PutAsync("web-2", "web", "10.244.9.3");
        await member.UntilAsync(Web, "10.244.9.1/32", "10.244.9.2/32", "10.244.9.3/32");
    });

    [Fact]
    public void An_agent_without_a_seat_is_told_by_a_member_and_adds_its_own_pods() => Run(async (api, _) =>
    {
        var (holder, member, guest) = (api.Start("a", null), api.Start("b", null), api.Start("c", null));
        holder.IsSingleton = true;
        (member.Asks, guest.Asks, guest.HasSeat) = (holder, member, false);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        guest.Peers.Follow([Web]);
        member.Peers.Follow([Db]);
        await guest.UntilAsync(Web, "10.244.9.1/32");
        guest.Peers.SetOwn(new PodInfo("default", "web-9", ImmutableSortedDictionary<string, string>.Empty.Add("app", "web"), [IpAddress.Parse("10.244.3.3")], []));
        await guest.UntilAsync(Web, "10.244.3.3/32", "10.244.9.1/32");
        Assert.False(member.Peers.IsWatching);
    });

    [Fact]
    public void Who_has_the_address_of_a_pod_here_is_not_for_others_to_say() => Run(async (api, _) =>
    {
        var (holder, member) = (api.Start("a", null), api.Start("b", null));
        (holder.IsSingleton, member.Asks) = (true, holder);
        // To the API it is still this pod's.
        await api.PutAsync("web-0", "web", "10.244.3.3");
        await api.PutAsync("web-1", "web", "10.244.9.1");
        member.Peers.Follow([Web]);
        await member.UntilAsync(Web, "10.244.3.3/32", "10.244.9.1/32");
        member.Peers.SetOwn(new PodInfo("default", "job", ImmutableSortedDictionary<string, string>.Empty.Add("app", "job"), [IpAddress.Parse("10.244.3.3")], [])
        {
            Claim = new AddressPrecedence(IsAttached: true, false, default),
        });
        Assert.Equal("10.244.9.1/32", member.Text(Web));
        Assert.Equal("Pod default/job changed", member.Reasons[^1]);
    });

    [Fact]
    public void A_member_without_sets_of_its_own_relays_to_a_client() => Run(async (api, _) =>
    {
        var (leader, member, client) = (api.Start("a", null), api.Start("b", null), api.Start("c", null));
        (leader.IsSingleton, member.Asks, client.Asks, client.HasSeat) = (true, leader, member, false);
        await api.PutAsync("web-0", "web", "10.244.9.1");

        client.Peers.Follow([Web]);

        await client.UntilAsync(Web, "10.244.9.1/32");
        Assert.Equal(["a"], api.Watchers.Distinct());
    });

    [Fact]
    public void A_new_set_of_one_client_interrupts_no_other_and_is_requested_alone() => Run(async (api, _) =>
    {
        var (leader, member) = (api.Start("a", null), api.Start("b", null));
        (leader.IsSingleton, member.Asks) = (true, leader);
        var clients = Enumerable.Range(0, 50).Select(n => api.Start($"client-{n}", member)).ToArray();
        foreach (var (n, client) in clients.Index())
        {
            client.HasSeat = false;
            client.Peers.Follow([SetOf(n)]);
            await client.UntilAsync(SetOf(n));
        }
        Assert.InRange(member.Requested.Sum(), 50, 500);
        member.Requested.Clear();

        clients[0].Peers.Follow([SetOf(0), Web]);
        await api.PutAsync("web-0", "web", "10.244.9.1");

        await clients[0].UntilAsync(Web, "10.244.9.1/32");
        Assert.InRange(Assert.Single(member.Requested), 1, 7);
        Assert.All(clients.Skip(1), client => Assert.Single(client.Requested));

        static PeerSelector SetOf(int number) => PeerSelector.Parse($"pods app=app-{number} in namespace default");
    });

    [Fact]
    public void In_a_large_cluster_the_successor_watches_in_advance_and_nobody_else_lists_pods_during_a_failover() => Run(async (api, time) =>
    {
        api.Nodes = 5000;
        var (leader, successor, member) = (api.Start("a", null), api.Start("b", null), api.Start("c", null));
        (leader.IsSingleton, successor.IsSuccessor, successor.Asks, member.Asks) = (true, true, leader, leader);
        await api.PutAsync("web-0", "web", "10.244.9.1");
        await api.PutAsync("db-0", "db", "10.244.9.2");
        successor.Peers.Follow([Web]);
        member.Peers.Follow([Web]);
        await member.UntilAsync(Web, "10.244.9.1/32");
        await Task.Delay(TimeSpan.FromSeconds(5), time);
        api.Watchers.Clear();

        (leader.IsSilent, member.IsCutOff) = (true, true);
        member.Peers.Follow([Web, Db]);
        await Task.Delay(TimeSpan.FromSeconds(45), time);
        (successor.IsSingleton, member.Asks, member.IsCutOff) = (true, successor, false);

        await member.UntilAsync(Db, "10.244.9.2/32");
        Assert.Empty(api.Watchers);
    });

    private static void Run(Func<Agents, SimulatedTime, Task> test) => SimulatedLoop.Run(async time =>
    {
        var agents = new Agents(time);
        await test(agents, time);
        await agents.StopAsync();
    }, TimeSpan.FromMinutes(30));

    private sealed class Agents(SimulatedTime time)
    {
        private readonly ObservedApi _api = new(time);
        private readonly CancellationTokenSource _ending = new();
        private readonly List<Task> _running = [];

        /// <summary>Who has asked for a watch or a list of pods.</summary>
        public List<string> Watchers { get; } = [];

        public int Nodes { get; set; } = 1;

        public Agent Start(string name, Agent? asks)
        {
            var api = new SimulatedKubernetesApi(_api.Api.State)
            {
                Before = (request, _) =>
                {
                    if (request.Kind.Plural == "pods")
                        Watchers.Add(name);
                    return Task.CompletedTask;
                },
            };
            var agent = new Agent(time) { Asks = asks };
            var watched = new WatchedPeers(api, new NodeName(name), [Cidr.Parse("10.244.0.0/16")], time, _api.Log, () => 0);
            agent.Peers = new SharedPeers(watched, agent, () => agent.IsSingleton, time, () => 0)
            {
                Changed = (_, because) => agent.Reasons.Add(because),
                Nodes = () => Nodes,
            };
            _running.Add(agent.Peers.RunAsync(_ending.Token));
            return agent;
        }

        public async Task PutAsync(string name, string app, string address)
        {
            _api.Api.State.LoadText($$$"""
                apiVersion: v1
                kind: Pod
                metadata: {name: {{{name}}}, namespace: default, labels: {app: {{{app}}}}}
                spec: {nodeName: elsewhere, containers: [{name: main, image: none}]}
                """);
            await new SimulatedKubernetesApi(_api.Api.State).PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(System.Text.Encoding.UTF8.GetBytes(
                $$$"""{"status": {"phase": "Running", "podIP": "{{{address}}}"}}""")), "status", default);
        }

        public async Task StopAsync()
        {
            _ending.Cancel();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Task.WhenAll(_running));
        }
    }

    /// <summary>An agent that asks another one, as remoting does it.</summary>
    private sealed class Agent(SimulatedTime time) : IPeerSource
    {
        public SharedPeers Peers { get; set; } = null!;

        public bool IsSingleton { get; set; }

        public bool HasSeat { get; set; } = true;

        public bool IsCutOff { get; set; }

        public bool IsSuccessor { get; set; }

        public bool IsMember => HasSeat;

        /// <summary>The number of sets in each of its requests.</summary>
        public List<int> Requested { get; } = [];

        /// <summary>Whether it does not answer.</summary>
        public bool IsSilent { get; set; }

        public Agent? Asks { get; set; }

        public List<string?> Reasons { get; } = [];

        public List<PolicyPeersLine> Lines { get; } = [];

        public string? Text(PeerSelector selector) => Peers.Members(selector) is { } members ? string.Join(" ", members) : null;

        public async Task UntilAsync(PeerSelector selector, params string[] members)
        {
            while (Text(selector) != string.Join(" ", members))
                await Task.Delay(TimeSpan.FromMilliseconds(100), time);
        }

        public async Task FollowAsync(
            ImmutableSortedDictionary<string, string?> sets, Action begun, Action<PolicyPeersLine> told, CancellationToken cancellationToken)
        {
            Requested.Add(sets.Count);
            if (Asks is not { IsSilent: false } asked)
                throw new IOException("nobody answers");
            using var call = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var telling = asked.Peers.TellAsync(sets, HasSeat, lines =>
            {
                if (asked.IsSilent)
                    call.Cancel();
                else if (lines.Count == 0)
                    begun();
                Lines.AddRange(lines);
                foreach (var line in lines)
                    told(line);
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

        private async Task WatchAsync(Agent asked, CancellationTokenSource call)
        {
            while (!asked.IsSilent && !call.IsCancellationRequested)
                await Task.Delay(TimeSpan.FromSeconds(1), time);
            if (!call.IsCancellationRequested)
                call.Cancel();
        }
    }
}
