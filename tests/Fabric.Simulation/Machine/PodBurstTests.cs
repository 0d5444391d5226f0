using System.Runtime.CompilerServices;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>Pods that are attached at the same time.</summary>
public sealed class PodBurstTests
{
    [Fact]
    public void They_get_their_ports_in_one_transaction() => Run(node =>
    {
        var transactions = 0;
        node.Machine.Step = step => transactions += step.EndsWith("add ports", StringComparison.Ordinal) ? 1 : 0;
        node.Machine.Kernel.LinkDelay = attachment => TimeSpan.FromMilliseconds(20 + 5 * (attachment.Container.Value[^1] - '0'));

        var adds = Enumerable.Range(0, 8).Select(n => node.StartAdd(Pod(n))).ToList();

        node.Until(() => adds.TrueForAll(add => add.IsCompleted), "all ADDs are answered");
        Assert.All(adds, add => Assert.True(add.Result));
        Assert.Equal(1, transactions);
    });

    [Fact]
    public void Their_links_are_created_together() => Run(node =>
    {
        var (began, created) = (node.Run.Loop.Now, new HashSet<TimeSpan>());
        node.Machine.Kernel.LinkDelay = _ =>
        {
            created.Add(node.Run.Loop.Now - began);
            return TimeSpan.Zero;
        };

        var adds = Enumerable.Range(0, 8).Select(n => node.StartAdd(Pod(n))).ToList();

        node.Until(() => adds.TrueForAll(add => add.IsCompleted), "all ADDs are answered");
        Assert.All(adds, add => Assert.True(add.Result));
        // The first link may be requested before the other pods have arrived.
        Assert.InRange(created.Count, 1, 2);
    });

    [Fact]
    public void A_slow_link_delays_only_the_first_other_pod_and_only_briefly() => Run(node =>
    {
        node.Machine.Kernel.LinkDelay = attachment => TimeSpan.FromSeconds(attachment == Pod(0) ? 10 : 0);
        var slow = node.StartAdd(Pod(0));
        node.Until(() => node.Machine.Agent.Core!.Fold.State.Ports.GetValueOrDefault(Pod(0))?.Stage == PortStage.Plumbing, "its link is under way");

        Assert.InRange(MillisecondsToAttach(Pod(1)), 100, 200);
        Assert.InRange(MillisecondsToAttach(Pod(2)), 0, 99);
        node.Until(() => slow.IsCompleted, "the slow ADD is answered");
        Assert.True(slow.Result);

        double MillisecondsToAttach(AttachmentId pod)
        {
            var began = node.Run.Loop.Now;
            node.Attach(pod);
            return (node.Run.Loop.Now - began).TotalMilliseconds;
        }
    });

    private static AttachmentId Pod(int number) => AttachmentId.Parse($"pod{number}/eth0");

    private static void Run(Action<TestNode> test, [CallerMemberName] string name = "") => Seeds.Run($"{nameof(PodBurstTests)}.{name}", 10, run =>
    {
        var node = new TestNode(run);
        node.Machine.Faults = new HostFaults { SlowestCall = TimeSpan.FromMilliseconds(1) };
        test(node);
    });
}
