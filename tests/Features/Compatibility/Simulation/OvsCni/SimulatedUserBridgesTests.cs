using Fabric.Compatibility.Agent;
using Fabric.Contracts;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>The simulated bridges keep the promises of the real ones.</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class SimulatedUserBridgesTests : UserBridgesContract
{
    private const int SeedCount = 10;

    protected override Task RunOnLoopAsync(Func<UserBridgeBench, Task> test, string name)
    {
        Seeds.Run($"{nameof(SimulatedUserBridgesTests)}.{name}", SeedCount, run =>
        {
            var bench = new Bench(run);
            var ended = bench.Process.Run(() => test(bench));
            run.Check(run.Loop.RunUntil(() => ended.IsCompleted, TimeSpan.FromHours(1)), "the test does not end");
        });
        return Task.CompletedTask;
    }

    private sealed class Bench : UserBridgeBench
    {
        private readonly SimulationRun _run;
        private readonly SimulatedMachine _machine;
        private readonly KernelState.PodNamespace _pods = new(1_000_000);

        public Bench(SimulationRun run)
        {
            _run = run;
            _machine = SimulatedMachine.WithoutAgent(run);
            Process = run.Loop.Start("contract");
        }

        public SimulatedProcess Process { get; }

        public override IUserBridges NewBridges() => new SimulatedUserBridges(_run, Process, _machine);

        public override void AddBridge(string name) => _machine.UserBridges.AddBridge(name);

        public override void AddDevice(InterfaceName name) => _machine.Kernel.Create(name.Value, _pods, name.Value);

        public override void ChangeTag(InterfaceName port, int tag) => _machine.UserBridges.Change(port, tag);

        public override void DeletePort(InterfaceName port) => _machine.UserBridges.Delete(port);

        public override void AddMirror(string name) => _machine.UserBridges.Mirrors.Add(new UserBridgeState.Mirror(Bridge, name, isOwn: false));

        public override void SetOutput(string mirror, InterfaceName port) =>
            _machine.UserBridges.Mirrors.Single(m => m.Name == mirror).Output = port.Value;

        public override void DelayUpdates()
        {
            // The simulated bridges keep no copy of the database.
        }

        public override (string Bridge, int? Tag)? Find(InterfaceName port) =>
            _machine.UserBridges.Rows.TryGetValue(port, out var row) ? (row.Made.Port.Bridge, row.Tag) : null;

        public override async Task EventuallyAsync(Func<bool> condition, string what)
        {
            var began = _run.Loop.Now;
            while (!condition())
            {
                Assert.True(_run.Loop.Now - began < TimeSpan.FromMinutes(1), $"in vain: {what}");
                await Task.Delay(TimeSpan.FromMilliseconds(5), Process.Time);
            }
        }
    }
}
