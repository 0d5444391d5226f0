using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <remarks>The fewer seats there are, the sooner silent agents are judged.</remarks>
public sealed class AgentFaultLab() : EtcdLab(5, ("remoting-address", ""), ("cluster-seats", "5"));

/// <summary>What goes wrong between agents: they are one cluster again afterwards, one node ran the singletons, and no pod CIDR has moved.</summary>
[Trait("Tier", "all")]
public sealed class AgentFaultTests(AgentFaultLab lab) : IClassFixture<AgentFaultLab>
{
    private static readonly TimeSpan FormedWithin = TimeSpan.FromSeconds(120);

    [SkippableFact]
    public Task Two_that_are_cut_off_from_three_stay_up_by_their_leases_and_join_again() => KeepingCidrsAsync(async () =>
    {
        EndToEndNode[] few = [lab.Nodes[0], lab.Nodes[1]];
        var many = lab.Nodes.Except(few).ToArray();
        Cut(few, many);
        try
        {
            await LabWait.UntilAsync(async () =>
            {
                foreach (var node in many)
                {
                    var members = (await NodeAdmin.MembersAsync(node)).Members;
                    // The store is within everybody's reach: no node is taken for dead.
                    Assert.All(members, m => Assert.Equal("up", m.State));
                    if (members.Count(m => m.Agent is not null) != many.Length || members.Any(m => m.Agent is { UnreachableFrom.IsEmpty: false }))
                        return false;
                }
                return true;
            }, "the three go on without the two", FormedWithin);
            await NodeAdmin.WaitForSingletonsAsync(lab.Nodes);
        }
        finally
        {
            Heal();
        }
    });

    [SkippableFact]
    public Task A_holder_of_the_singletons_that_was_paused_for_long_gives_way() => KeepingCidrsAsync(async () =>
    {
        var first = await NodeAdmin.WaitForSingletonsAsync(lab.Nodes);
        first.Agent!.Pause();
        try
        {
            await NodeAdmin.WaitForSingletonsAsync(lab.Nodes.Except([first]));
        }
        finally
        {
            first.Agent.Resume();
        }
    });

    [SkippableFact]
    public Task An_agent_that_dies_while_the_store_is_away_is_missed_and_returns_with_it() => KeepingCidrsAsync(async () =>
    {
        var dead = lab.Nodes[4];
        lab.Etcd.KillAll();
        try
        {
            dead.Agent!.Kill();
            await LabWait.UntilAsync(
                async () => (await NodeAdmin.MemberAsync(lab.First, dead))?.Agent is null or { UnreachableFrom.IsEmpty: false },
                "the others see without the store that an agent is gone");
            var others = (await NodeAdmin.MembersAsync(lab.First)).Members.Where(m => m.Node.Value != dead.Lab.Name);
            Assert.All(others, m => Assert.NotNull(m.Agent));
            dead.Launch();
        }
        finally
        {
            lab.Etcd.RestartAll();
        }
        await dead.WaitUntilReadyAsync();
    });

    /// <summary>Runs the fault on a whole cluster, and waits until it is whole again.</summary>
    private Task KeepingCidrsAsync(Func<Task> fault) => lab.TestAsync(async () =>
    {
        await WaitUntilWholeAsync();
        var before = await CidrsAsync();
        await fault();
        await WaitUntilWholeAsync();
        await NodeAdmin.WaitForSingletonsAsync(lab.Nodes);
        Assert.Equal(before, await CidrsAsync());
    });

    private Task WaitUntilWholeAsync() => LabWait.UntilAsync(async () =>
    {
        foreach (var node in lab.Nodes)
        {
            var there = (await NodeAdmin.MembersAsync(node)).Members;
            if (there.Count(m => m is { State: "up", Agent: { Status: "up", UnreachableFrom.IsEmpty: true } }) != lab.Nodes.Count)
                return false;
        }
        return true;
    }, "all agents are one cluster", FormedWithin);

    private async Task<string> CidrsAsync() => string.Join(", ",
        (await NodeAdmin.MembersAsync(lab.First)).Members.OrderBy(m => m.Node).Select(m => $"{m.Node} {string.Join(' ', m.PodCidrs)}"));

    private static void Cut(EndToEndNode[] few, EndToEndNode[] many)
    {
        foreach (var (here, there) in few.Select(n => (n, many)).Concat(many.Select(n => (n, few))))
        {
            var addresses = string.Join(", ", there.Select(n => n.Lab.Address));
            here.Namespace.Run("nft", $"add table ip fabt-cut; add chain ip fabt-cut in {{ type filter hook input priority 0; }}; "
                + $"add rule ip fabt-cut in ip saddr {{ {addresses} }} tcp dport 9442 drop; add rule ip fabt-cut in ip saddr {{ {addresses} }} tcp sport 9442 drop");
        }
    }

    private void Heal()
    {
        foreach (var node in lab.Nodes)
            node.Namespace.Run("nft", "delete", "table", "ip", "fabt-cut");
    }
}
