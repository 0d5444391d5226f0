using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>One simulated node that is ready, and its container runtime.</summary>
internal sealed class TestNode
{
    private readonly Runtime _runtime;

    public TestNode(SimulationRun run)
    {
        Run = run;
        Machine = new SimulatedMachine(run, new MachineSpec { PodCidrs = [Cidr.Parse("10.244.3.0/28")] });
        _runtime = new Runtime(run, Machine);
        Until(() => Machine.Agent.Core?.Readiness.Check().IsReady == true, "the node is ready");
    }

    public SimulationRun Run { get; }

    public SimulatedMachine Machine { get; }

    public Reconciler Reconciler => Machine.Agent.Core!.Reconciler;

    /// <summary>Open vSwitch refuses the owner's flow of the table Forward.</summary>
    public void Refuse(PersistenceId owner) => Machine.Switch.Refuses = flow =>
        flow.Table == (byte)PipelineTable.Forward && Cookie.TryRead(flow.Cookie, out var cookie) && (long)cookie.OwnerId == CookieCause.Of(owner).Id;

    public Task<bool> StartAdd(AttachmentId attachment)
    {
        var isAdded = new TaskCompletionSource<bool>();
        _ = Run.Loop.Run(async () => isAdded.SetResult(await _runtime.AddAsync(attachment)));
        return isAdded.Task;
    }

    public bool Add(AttachmentId attachment)
    {
        var isAdded = StartAdd(attachment);
        Until(() => isAdded.IsCompleted, "ADD is answered");
        return isAdded.Result;
    }

    public void Attach(AttachmentId attachment) => Run.Check(Add(attachment), $"{attachment} is attached");

    /// <summary>A failed ADD is answered before it is undone, and another ADD is refused until then.</summary>
    public void UntilUndone(AttachmentId attachment) =>
        Until(() => Machine.Agent.Core!.Fold.State.Ports.GetValueOrDefault(attachment, PortState.Absent).Stage == PortStage.Absent, "the ADD is undone");

    public void Until(Func<bool> condition, string what) => Run.Check(Run.Loop.RunUntil(condition, TimeSpan.FromMinutes(2)), what);
}
