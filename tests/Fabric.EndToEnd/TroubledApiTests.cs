using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Messages;
using static Fabric.EndToEnd.NodeAdmin;

namespace Fabric.EndToEnd;

/// <summary>Agents with the Kubernetes API as their store. The second has a token in a file, like a pod's service account.</summary>
/// <remarks>The others have credentials that are never revoked, so that revoking the tokens cuts off one node only.</remarks>
public sealed class TroubledApiLab() : KubernetesLab(3, isStore: true, ("static-address-namespaces", "default"))
{
    private const int TokenNodeIndex = 2;

    /// <summary>Puts a new token where the node's agent reads it.</summary>
    public void RenewToken(EndToEndNode node) => File.WriteAllText(TokenFileOf(node), Server.IssueToken());

    public static string TokenFileOf(EndToEndNode node) => Path.Combine(Path.GetDirectoryName(node.LogFile)!, "token");

    protected override string KubeconfigOf(EndToEndNode node, string user)
    {
        if (node.Lab.Index != TokenNodeIndex)
            return base.KubeconfigOf(node, user);
        RenewToken(node);
        return Server.KubeconfigFor(user, TokenFileOf(node));
    }
}

/// <summary>What real agents make of an API server that forgets, breaks off, restarts, refuses, and has other clients.</summary>
[Trait("Tier", "all")]
public sealed class TroubledApiTests(TroubledApiLab lab) : IClassFixture<TroubledApiLab>
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task Pods_come_and_go_while_the_server_forgets_breaks_off_and_restarts() => lab.TestAsync(async () =>
    {
        const int Rounds = 3;
        var log = new AgentComplaints(lab.Nodes);
        await MustBeWholeAsync(await PodChurn.DuringAsync(lab.Nodes, async churns =>
        {
            for (var round = 0; round < Rounds; round++)
            {
                lab.Server.Forget();
                await AttachAsync();
                lab.Way.SetDown(true);
                await AttachAsync();
                lab.Way.SetDown(false);
                await AttachAsync();
                lab.Server.Restart(() => Task.Run(AttachAsync).GetAwaiter().GetResult());
                await AttachAsync();
            }

            Task AttachAsync() => Task.WhenAll(churns.Select(c => c.AttachAsync(2)));
        }));
        // Each round has three troubles.
        log.MustBeAtMost(3 * Rounds);
    });

    [SkippableFact]
    public Task Without_the_server_a_restarted_agent_attaches_the_pods_that_it_knew_and_no_others() => lab.TestAsync(async () =>
    {
        const string Mac = "02:00:00:00:00:77";
        var node = lab.First;
        using var known = await NewPodAsync("known", ("fabric.cni.dev/mac", Mac));
        await lab.CreateNetworkAsync("kept", "subnets: [{cidr: 10.19.0.0/24}, {cidr: 'fd19::/64'}]");
        using var member = await lab.RunPodAsync(node, await lab.PutPodAsync(node, "member", ("fabric.cni.dev/network", "kept")));
        await known.AddAsync();
        var file = Path.Combine(Path.GetDirectoryName(node.JournalPath)!, "pods.json");
        await LabWait.UntilAsync(async () => File.Exists(file) && IsComplete(await File.ReadAllTextAsync(file)), "the pods are stored", Long);
        (await known.DelAsync()).MustSucceed();
        lab.Way.SetDown(true);
        try
        {
            await node.CrashAndRestartAsync();
            using var unknown = await NewPodAsync("unknown");

            await known.AddAsync();
            (await member.DelAsync()).MustSucceed();
            await member.AddAsync();
            var refused = await unknown.Call("ADD").RunAsync();

            Assert.Contains(Mac, known.Added!.Json["interfaces"]!.ToJsonString(), StringComparison.Ordinal);
            Assert.StartsWith("10.19.0.", $"{member.Address}", StringComparison.Ordinal);
            Assert.Equal(11, (int)refused.Json["code"]!);
            (await known.DelAsync()).MustSucceed();
            (await member.DelAsync()).MustSucceed();
        }
        finally
        {
            lab.Way.SetDown(false);
        }
        await lab.Api.DeleteAsync(PodObject.Resource, "default", "member", null, default);
        await LabWait.UntilAsync(async () => (await StatusAsync(node)).Conditions.IsEmpty, "nothing is wrong any more", Long);

        static bool IsComplete(string stored) => stored.Contains(Mac, StringComparison.Ordinal) && stored.Contains("network=kept", StringComparison.Ordinal);

        async Task<Pod> NewPodAsync(string name, params (string, string)[] annotations)
        {
            var pod = node.NewPod();
            pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={(await lab.PutPodAsync(node, name, annotations)).Metadata.Uid}";
            return pod;
        }
    });

    [SkippableFact]
    public Task With_others_who_write_the_same_objects_and_two_singletons_nothing_is_lost_or_given_twice() => lab.TestAsync(async () =>
    {
        await using var rival = RivalWriter.Start(lab.Api);
        var holder = await WaitForSingletonsAsync(lab.Nodes);
        var others = lab.Nodes.Where(n => n != holder).ToList();
        using var late = lab.NewNode();
        await MustBeWholeAsync(await PodChurn.DuringAsync(others, async _ =>
        {
            holder.Agent!.Pause();
            try
            {
                late.Launch();
                // It may be the one that takes over.
                await late.WaitUntilReadyAsync();
                await WaitForSingletonsAsync([.. others, late]);
                await CreateAsync(others[0], "1");
            }
            finally
            {
                holder.Agent.Resume();
            }
            // The one that slept takes itself for the holder until its next write.
            await Task.WhenAll(lab.Nodes.Select((n, i) => CreateAsync(n, $"{i + 2}")));
            var rounds = rival.Rounds;
            await LabWait.UntilAsync(() => Task.FromResult(rival.Rounds > rounds + 1), "all objects have been written to once more", Long);
        }));
        var members = (await MembersAsync(lab.First)).Members;
        Assert.Equal(lab.Nodes.Count + 1, members.SelectMany(m => m.PodCidrs).Distinct().Count());
        var networks = (await NetworksAsync(lab.First)).Networks.Where(n => n.Network.Value.StartsWith("rival-", StringComparison.Ordinal)).ToList();
        Assert.Equal(lab.Nodes.Count + 1, networks.Count);
        Assert.Equal(networks.Count, networks.Select(n => n.Vni).Distinct().Count());
        // Otherwise it would become unreachable during the next test.
        late.Agent!.Kill();
        await MustOperateAsync(lab.First, $"/v1/nodes/remove?node={late.Lab.Name}&force=true");

        Task CreateAsync(EndToEndNode node, string number) =>
            MustOperateAsync(node, $"{AdminPaths.CreateNetwork}?network=rival-{number}&subnet=10.{number}.0.0/16");
    });

    [SkippableFact]
    public Task A_token_that_is_no_longer_valid_stops_no_pod_and_its_successor_is_taken_without_a_restart() => lab.TestAsync(async () =>
    {
        var node = lab.Second;
        var log = new AgentComplaints([node]);
        var agent = node.Agent!.Pid;
        lab.Server.RevokeTokens();
        try
        {
            var file = TroubledApiLab.TokenFileOf(node);
            await LabWait.UntilAsync(async () => (await StatusAsync(node)).Conditions.Any(c =>
                c.Contains("401", StringComparison.Ordinal) && c.Contains(file, StringComparison.Ordinal)), "status names the reason and the file", Long);
            await WaitForStateAsync(lab.First, node, "unreachable");
            Assert.Contains(log.Of(node), l => l.Contains("401", StringComparison.Ordinal) && l.Contains(file, StringComparison.Ordinal));
            using var pod = await node.AddPodAsync();
            (await node.Call("STATUS").RunAsync()).MustSucceed();
            (await pod.DelAsync()).MustSucceed();
        }
        finally
        {
            lab.RenewToken(node);
        }
        await WaitForStateAsync(lab.First, node, "up");
        await LabWait.UntilAsync(async () => (await StatusAsync(node)).Conditions.IsEmpty, "nothing is wrong any more", Long);
        Assert.Equal(agent, node.Agent.Pid);
        Assert.True(node.IsServing);
        Assert.DoesNotContain(log.Of(node), l => l.Contains($"node {node.Lab.Name} is unreachable", StringComparison.Ordinal));
        log.MustBeAtMost(1);
    });

    /// <summary>All are members, have tunnels to each other, and have exactly these pods, which reach each other.</summary>
    private async Task MustBeWholeAsync(Pod[][] pods)
    {
        try
        {
            foreach (var node in lab.Nodes)
            {
                await WaitForStateAsync(lab.First, node, "up");
                foreach (var other in lab.Nodes.Where(n => n != node))
                    await WaitForTunnelsAsync(node, other, Long);
                await Leaks.MustBeExactlyAsync(node, [.. pods.SelectMany(p => p).Where(p => p.Node == node)]);
            }
            foreach (var from in pods)
                Assert.All(pods, to => from[0].MustPing(to[^1].Address));
        }
        finally
        {
            foreach (var pod in pods.SelectMany(p => p))
                pod.Dispose();
        }
    }
}
