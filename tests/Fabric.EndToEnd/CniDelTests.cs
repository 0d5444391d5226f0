using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Fabric.Entities;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.EndToEnd;

[Collection(nameof(CniLab))]
[Trait("Feature", "cni")]
public sealed class CniDelTests(CniLab lab)
{
    [SkippableFact]
    public Task Del_is_repeatable() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        (await pod.DelAsync()).MustSucceed();
        Assert.DoesNotContain("eth0", pod.Namespace.Ip("-br", "link", "show"), StringComparison.Ordinal);
        (await pod.DelAsync()).MustSucceed();
        // containerd's second DEL: no namespace, no prevResult.
        (await (pod.Call("DEL") with { Netns = "", Args = "" }).RunAsync()).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task Del_of_what_was_never_added_succeeds() => lab.TestAsync(async () =>
    {
        using var pod = lab.First.NewPod();
        (await pod.DelAsync()).MustSucceed();
        // The node is shared, and may still be recording an earlier test's changes.
        Assert.Empty(await StreamsThatNamePodAsync());
        await pod.AddAsync();
        Assert.Superset(new HashSet<string> { Port.PersistenceKind, AddressPool.PersistenceKind }, await StreamsThatNamePodAsync());

        async Task<HashSet<string>> StreamsThatNamePodAsync() =>
        [
            .. from e in await lab.First.EventsAsync()
               let text = $"{e.Envelope.Stream} {Encoding.UTF8.GetString(e.Envelope.Payload.Span)}"
               where Regex.IsMatch(text, $@"\b{pod.ContainerId}\b")
               select e.Envelope.Stream.Kind,
        ];
    });

    [SkippableFact]
    public Task Del_succeeds_with_the_namespace_gone() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        pod.Namespace.Dispose();
        (await pod.DelAsync()).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task Del_succeeds_with_an_empty_netns_and_without_prevResult() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        (await (pod.Call("DEL") with { Netns = "" }).RunAsync()).MustSucceed();
        Assert.DoesNotContain("eth0", pod.Namespace.Ip("-br", "link", "show"), StringComparison.Ordinal);
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task Del_succeeds_with_a_prevResult_that_makes_no_sense() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        (await (pod.Call("DEL") with { PrevResult = JsonNode.Parse("""{"ips":7}""") }).RunAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task Dels_tombstone_frees_the_interfaces_name_for_an_immediate_add() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        for (var i = 0; i < 10; i++)
        {
            (await pod.DelAsync()).MustSucceed();
            await pod.AddAsync();
        }
        await Leaks.MustBeExactlyAsync(lab.First, pod);
        (await pod.DelAsync()).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task Del_succeeds_without_an_agent_and_the_next_agent_releases_everything() => lab.TestAsync(async () =>
    {
        const string HostPort = """{"runtimeConfig":{"portMappings":[{"hostPort":7080,"containerPort":80}]}}""";
        // A dual-stack cluster of its own.
        using var node = lab.NewNode();
        node.Options["cluster-store"] = $"sqlite:{Path.Combine(node.Ovs.Folder, "cluster.db")}";
        node.Options["cluster-cidr"] = "10.244.0.0/16,fd00:10:244::/48";
        await node.StartAsync();
        using var bystander = await node.AddPodAsync(ipv6: true);
        using var deleted = await node.NewPod(ipv6: true, HostPort).AddAsync();
        using var reused = await node.AddPodAsync(ipv6: true);
        using var lingering = await node.AddPodAsync(ipv6: true);
        node.Agent!.Kill();

        // The last DEL is for an interface that belongs to another container.
        CniCall[] calls =
        [
            deleted.Call("DEL"), deleted.Call("DEL") with { Netns = "" }, reused.Call("DEL"), lingering.Call("DEL") with { Netns = "" },
            bystander.Call("DEL") with { ContainerId = "other" },
        ];
        foreach (var call in calls)
            (await call.RunWithoutAgentAsync()).MustSucceed();
        Assert.Equal([bystander.HostInterface, lingering.HostInterface], Leaks.HostLinks(node).ToHashSet());
        Assert.DoesNotContain("eth0", reused.Namespace.Ip("-br", "link", "show"), StringComparison.Ordinal);
        deleted.Namespace.Dispose();

        await node.StartAsync();
        await reused.AddAsync();
        using var successor = await node.NewPod(ipv6: true, HostPort).AddAsync();
        await Leaks.MustBeExactlyAsync(node, bystander, reused, successor);
        Assert.All((await node.StateAsync()).Pools.Values, pool => Assert.Equal(3, pool.Allocator.Allocations.Count));
        bystander.MustPing(reused.Address);
        bystander.MustPing(reused.AddressV6);
        LabWait.Until(() => Directory.GetFiles(DeferredDel.DirectoryOf(node.CniSocket)).Length == 0, "the agent has deleted the stored DELs");
        Assert.DoesNotContain(await node.EventsAsync(), e => e.Event is PortEvent.AttachmentOrphaned);

        // A reboot does not hide the runtime's request.
        node.Agent.Kill();
        (await successor.Call("DEL").RunWithoutAgentAsync()).MustSucceed();
        node.ChangeBootId();
        await node.StartAsync();
        await Leaks.MustBeExactlyAsync(node);
        var events = (await node.EventsAsync()).Select(e => e.Event).ToArray();
        var causes = events.OfType<PortEvent.DetachRequested>().Select(e => e.Reason).Where(cause => cause != "the machine was rebooted").ToArray();
        Assert.Equal(4, causes.Length);
        Assert.All(causes, cause => Assert.Matches(@"^CNI DEL at \S+Z, deferred because no agent answered$", cause));
    });

    /// <summary>The DEL starts at a moment of its own in each round, from before the ADD is heard of to after its end.</summary>
    [SkippableFact]
    public Task Del_is_accepted_at_every_moment_of_a_running_add() => lab.TestAsync(async () =>
    {
        for (var round = 0; round < 24; round++)
        {
            using var pod = lab.First.NewPod();
            using var add = pod.Call("ADD").Start();
            Moments.Pass(TimeSpan.FromMilliseconds(round * 0.75));
            (await pod.DelAsync()).MustSucceed();
            var added = await CniCall.ReadAsync(add);
            Assert.Contains(added.Code, (int[])[0, 11]);
            // Whichever was heard last decides; a last DEL leaves nothing in either case.
            (await pod.DelAsync()).MustSucceed();
            Assert.DoesNotContain("eth0", pod.Namespace.Ip("-br", "link", "show"), StringComparison.Ordinal);
        }
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task An_add_during_a_del_is_told_to_come_again_or_succeeds() => lab.TestAsync(async () =>
    {
        for (var round = 0; round < 12; round++)
        {
            using var pod = await lab.First.AddPodAsync();
            using var del = pod.Call("DEL").Start();
            Moments.Pass(TimeSpan.FromMilliseconds(round * 0.75));
            var again = await pod.Call("ADD").RunAsync();
            (await CniCall.ReadAsync(del)).MustSucceed();
            Assert.Contains(again.Code, (int[])[0, 11]);
            await pod.AddAsync();
            Assert.Contains(pod.Address, pod.Namespace.Ip("address", "show", "eth0"), StringComparison.Ordinal);
            (await pod.DelAsync()).MustSucceed();
        }
        await Leaks.MustBeExactlyAsync(lab.First);
    });
}
