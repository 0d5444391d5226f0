using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>A journal that knows nothing is never a reason to delete a running pod's port.</summary>
public sealed class LostJournalTests
{
    private static readonly AttachmentId[] s_pods = [AttachmentId.Parse("pod0/eth0"), AttachmentId.Parse("pod1/eth0")];

    [Fact]
    public void Pods_keep_their_ports_if_the_agent_is_killed_at_any_step_of_the_rebuild() =>
        Interrupt(nameof(Pods_keep_their_ports_if_the_agent_is_killed_at_any_step_of_the_rebuild), machine => machine.CrashAgent(TimeSpan.FromSeconds(1)));

    [Fact]
    public void Pods_keep_their_ports_if_the_disk_fills_at_any_step_of_the_rebuild() =>
        Interrupt(nameof(Pods_keep_their_ports_if_the_disk_fills_at_any_step_of_the_rebuild), machine => machine.DiskIsDown = true);

    private static void Interrupt(string test, Action<SimulatedMachine> fault) => Seeds.Run($"{nameof(LostJournalTests)}.{test}", 3, run =>
    {
        var node = new TestNode(run);
        var machine = node.Machine;
        Array.ForEach(s_pods, node.Attach);
        var links = s_pods.Select(LinkOf).ToList();
        for (var (failingStep, hasFailed) = (1, true); hasFailed; failingStep++)
        {
            var steps = 0;
            hasFailed = false;
            machine.LoseJournal();
            machine.Step = _ =>
            {
                if (++steps != failingStep || machine.Agent.HasRecovered)
                    return;
                hasFailed = true;
                fault(machine);
            };
            run.Loop.RunFor(TimeSpan.FromSeconds(15));
            (machine.Step, machine.DiskIsDown) = (null, false);
            node.Until(() => machine.Agent.Core?.Readiness.Check().IsReady == true, "the node is ready");

            run.Check(s_pods.Select(LinkOf).SequenceEqual(links), $"the pods keep their links after a fault at step {failingStep}");
            Array.ForEach(s_pods, pod => HostAudit.CheckForwards(run, machine, pod));
        }

        KernelState.Veth? LinkOf(AttachmentId pod) => machine.Kernel.Links.GetValueOrDefault(HostInterfaceName.Of(pod).Value);
    });
}
