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

    [Fact]
    public void A_DEL_does_not_succeed_before_its_pod_is_imported() =>
        Seeds.Run($"{nameof(LostJournalTests)}.{nameof(A_DEL_does_not_succeed_before_its_pod_is_imported)}", 3, run =>
        {
            var machine = new TestNode(run).Machine;
            var runtime = new Runtime(run, machine);
            run.Check(Finish(() => runtime.AddAsync(s_pods[0])), "the pod is attached");
            (machine.DiskStaysReadable, machine.DiskIsDown) = (true, true);
            machine.LoseJournal();
            run.Loop.RunFor(TimeSpan.FromSeconds(10));

            run.Check(!Finish(() => runtime.DelAsync(s_pods[0])), "the DEL is refused");
            machine.DiskIsDown = false;
            run.Loop.RunFor(TimeSpan.FromSeconds(10));
            run.Check(Finish(() => runtime.DelAsync(s_pods[0])), "the repeated DEL succeeds");

            bool Finish(Func<Task<bool>> call)
            {
                bool? result = null;
                _ = run.Loop.Run(async () => result = await call());
                run.Check(run.Loop.RunUntil(() => result is not null, TimeSpan.FromMinutes(1)), "the call is answered");
                return result!.Value;
            }
        });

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
