using System.Runtime.CompilerServices;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Simulation;

/// <summary>A flow that Open vSwitch refuses fails only the object that it belongs to.</summary>
public sealed class RefusedFlowTests
{
    private static readonly AttachmentId Unlucky = AttachmentId.Parse("pod0/eth0"), Other = AttachmentId.Parse("pod1/eth0");

    [Fact]
    public void A_refused_pod_fails_at_once_and_the_others_are_attached() => Run(node =>
    {
        node.Refuse(Port.Id(Unlucky));
        node.Attach(Other);

        var began = node.Run.Loop.Now;
        Assert.False(node.Add(Unlucky));

        Assert.True(node.Run.Loop.Now - began < TimeSpan.FromSeconds(5), "the refusal is known at once");
        node.Attach(AttachmentId.Parse("pod2/eth0"));
        HostAudit.CheckForwards(node.Run, node.Machine, Other);
        node.Until(() => node.Reconciler.Refusals.IsEmpty, "the refusal ends with the attachment");
        node.UntilUndone(Unlucky);
        node.Machine.Switch.Refuses = _ => false;
        node.Attach(Unlucky);
    });

    [Fact]
    public void A_pod_that_is_refused_after_a_restart_of_Open_vSwitch_is_named_and_comes_back_by_itself() => Run(node =>
    {
        node.Attach(Unlucky);
        node.Attach(Other);

        node.Refuse(Port.Id(Unlucky));
        node.Machine.Switch.Stop();
        node.Machine.Switch.Start();

        node.Until(() => node.Reconciler is { IsInSync: true, Refusals.Length: 1 }, "the rest is restored");
        Assert.StartsWith("OFPFMFC_TABLE_FULL", node.Reconciler.Refusals[0].Reason, StringComparison.Ordinal);
        HostAudit.CheckForwards(node.Run, node.Machine, Other);
        node.Machine.Switch.Refuses = _ => false;
        node.Until(() => node.Reconciler.Refusals.IsEmpty, "an audit tries again");
        HostAudit.CheckForwards(node.Run, node.Machine, Unlucky);
    });

    [Fact]
    public void Refused_Services_are_named_while_all_others_are_served() => Run(node =>
    {
        node.Attach(Other);
        node.Machine.Switch.Refuses = flow => flow.ToString() is var text
            && (text.Contains("nw_dst=10.96.0.7,", StringComparison.Ordinal) || text.Contains("nw_dst=10.96.0.23,", StringComparison.Ordinal));
        ServiceFrontend[] frontends =
        [
            .. Enumerable.Range(1, 40).Select(i => new ServiceFrontend(
                (uint)i, "shop", $"s{i}", "", PortRange.Tcp, 80, [ServiceAddress.Parse($"10.96.0.{i}")], 0, [ServiceEndpoint.Parse("10.244.1.5:80")])),
        ];

        node.Run.Loop.Run(() =>
        {
            var fold = node.Machine.Agent.Core!.Fold;
            fold.SetSlice(fold.State.Services.Apply(1, new ServicesChanged("", [.. frontends], [], []) { Scope = ServiceScope.Pods, HasSynced = true }));
            return Task.CompletedTask;
        });

        node.Until(() => !node.Reconciler.Refusals.IsEmpty, "the Services are sent");
        // Several audits, none of which may take the refusal for a lost session.
        var lost = 0;
        node.Reconciler.Resynchronised += () => lost++;
        node.Run.Loop.RunFor(TimeSpan.FromMinutes(2));
        Assert.Equal(0, lost);
        Assert.Equal([("Service", "s23"), ("Service", "s7")], node.Reconciler.Refusals.Select(r => (r.Kind, r.Name)).Order());
        Assert.Equal(38, node.Machine.Switch.Groups.Count);
        node.Attach(Unlucky);

        node.Machine.Switch.Refuses = _ => false;
        node.Until(() => node.Reconciler.Refusals.IsEmpty, "an audit tries again");
        Assert.Equal(40, node.Machine.Switch.Groups.Count);
        Assert.Equal(node.Reconciler.Programmed.All.Select(f => f.Text.Text).Order(), node.Machine.Switch.Texts.Order());
    });

    private static void Run(Action<TestNode> test, [CallerMemberName] string name = "") =>
        Seeds.Run($"{nameof(RefusedFlowTests)}.{name}", 10, run => test(new TestNode(run)));
}
