using System.Runtime.CompilerServices;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>Open vSwitch gives a pod's port another OpenFlow number than the requested one.</summary>
public sealed class PortNumberTests
{
    private static readonly AttachmentId Pod = AttachmentId.Parse("pod0/eth0");

    [Fact]
    public void A_port_that_gets_a_wrong_number_once_is_replaced() => Run(node =>
    {
        node.Machine.Switch.RequestsToIgnore = 1;

        node.Attach(Pod);

        Assert.Equal(0, node.Machine.Switch.RequestsToIgnore);
        HostAudit.CheckForwards(node.Run, node.Machine, Pod);
    });

    [Fact]
    public void ADD_fails_at_once_if_the_replacement_gets_a_wrong_number_too() => Run(node =>
    {
        node.Machine.Switch.RequestsToIgnore = 2;
        var began = node.Run.Loop.Now;

        Assert.False(node.Add(Pod));

        Assert.True(node.Run.Loop.Now - began < TimeSpan.FromSeconds(5), "the failure is known at once");
        node.UntilUndone(Pod);
        node.Attach(Pod);
    });

    private static void Run(Action<TestNode> test, [CallerMemberName] string name = "") =>
        Seeds.Run($"{nameof(PortNumberTests)}.{name}", 10, run => test(new TestNode(run)));
}
