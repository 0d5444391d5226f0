using Fabric.Agent.CniSpec;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>A pod whose annotation asks for further interfaces, cut at every step of its ADD.</summary>
public sealed class FurtherInterfaceTests
{
    private const string Two =
        """{"type":"ovn4nfv","interface":[{"name":"default","interface":"net0","defaultGateway":"true"},{"name":"default","interface":"net1"}]}""";

    private static readonly TimeSpan Within = TimeSpan.FromMinutes(4);

    private static readonly AttachmentId[] s_all =
        [AttachmentId.Parse("c1/eth0"), AttachmentId.Parse("c1/net0"), AttachmentId.Parse("c1/net1")];

    [Fact]
    public void They_come_with_the_first_interface_and_go_with_it() => Run(async (node, _) =>
    {
        var first = await node.AddAsync();
        await node.SettleAsync(s_all);
        Assert.Equal(first, await node.AddAsync());
        await node.DelAsync();
    }, [], s_all);

    [Fact]
    public void One_that_can_t_be_made_leaves_none() => Run(async (node, _) =>
    {
        Ask(node, Two.Replace("\"net1\"", "\"net1\",\"ipAddress\":\"10.9.9.9\"", StringComparison.Ordinal));
        Assert.Equal("109", await node.AddAsync());
        Assert.StartsWith("annotation k8s.plugin.opnfv.org/nfn-network of pod demo/a: interface[1].ipAddress: address 10.9.9.9 ",
            node.Message, StringComparison.Ordinal);
    }, [], s_all);

    [Fact]
    public void Beside_another_plugin_s_eth0_Multus_asks_for_them() => Run(async (node, machine) =>
    {
        Ask(node, Two.Replace("net1", "net2", StringComparison.Ordinal));
        await node.AddAsync(ifName: "net1");
        Assert.NotNull(HostAudit.WhyNotInStep(machine, [AttachmentId.Parse("c1/net0")], []));
        await node.AddAsync(""","type":"ovn4nfvk8s-cni" """, "net1", container: "c2");
    }, [.. ((string[])["c1/net1", "c2/net0", "c2/net1", "c2/net2"]).Select(a => AttachmentId.Parse(a))], s_all[..2]);

    [Fact]
    public void A_repeated_ADD_that_asks_for_something_else_changes_nothing() => Run(async (node, _) =>
    {
        await node.AddAsync();
        Ask(node, Two.Replace("\"net1\"", "\"net1\",\"macAddress\":\"02:00:00:00:00:07\"", StringComparison.Ordinal));
        Assert.Equal("105", await node.AddAsync());
    }, s_all, []);

    [Fact]
    [Trait("Tier", "all")]
    public void After_a_crash_at_any_step_of_ADD_a_DEL_takes_all_of_them()
    {
        var steps = 0L;
        for (var isOver = false; !isOver; steps++)
        {
            var run = new SimulationRun(1);
            var (machine, node) = Start(run);
            var begun = run.Loop.Steps;
            var call = run.Loop.Run(() => node.CallAsync("ADD", "", "eth0", AnnotatedNode.Pod, "c1"));
            run.Loop.RunUntil(() => call.IsCompleted || run.Loop.Steps - begun >= steps, Within);
            isOver = call.IsCompleted;
            machine.CrashAgent(TimeSpan.FromMilliseconds(100));
            var deleted = run.Loop.Run(() => node.DelAsync());
            run.Check(run.Loop.RunUntil(() => deleted.IsCompleted, Within), $"a DEL after step {steps} succeeds");
            Settle(run, machine, [], s_all);
        }
        Assert.InRange(steps, 20, 5000);
    }

    private static void Ask(AnnotatedNode node, string text) => node.Annotations.Answer =
        PodAnnotations.Of(new Dictionary<string, string> { [InterfaceAnnotations.NfnKey] = text });

    private static void Run(Func<AnnotatedNode, SimulatedMachine, Task> test, AttachmentId[] attached, AttachmentId[] gone) =>
        Seeds.Run(nameof(FurtherInterfaceTests), 5, run =>
        {
            var (machine, node) = Start(run);
            var ended = run.Loop.Run(() => test(node, machine));
            run.Check(run.Loop.RunUntil(() => ended.IsCompleted, Within), "the test ends");
            Settle(run, machine, attached, gone);
        });

    private static (SimulatedMachine Machine, AnnotatedNode Node) Start(SimulationRun run)
    {
        var machine = new SimulatedMachine(run, new MachineSpec { PodCidrs = [Cidr.Parse("10.244.3.0/24")] });
        var node = new AnnotatedNode(run, machine);
        Ask(node, Two);
        var started = run.Loop.Run(async () =>
        {
            await node.StartAsync();
            await node.AddAsync(args: "", container: "neighbour");
            await node.DelAsync("neighbour");
        });
        run.Check(run.Loop.RunUntil(() => started.IsCompleted, Within), "the agent serves");
        return (machine, node);
    }

    private static void Settle(SimulationRun run, SimulatedMachine machine, AttachmentId[] attached, AttachmentId[] gone)
    {
        string? reason = null;
        run.Check(run.Loop.RunUntil(() => (reason = HostAudit.WhyNotInStep(machine, attached, gone)) is null, Within), $"all is in step, but {reason}");
    }
}
