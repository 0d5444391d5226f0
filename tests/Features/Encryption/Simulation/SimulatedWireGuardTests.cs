using Fabric.Contracts;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Messages;

namespace Fabric.Simulation;

[Trait("Feature", "encryption")]
public sealed class SimulatedWireGuardTests : WireGuardContract
{
    protected override Task RunOnBenchAsync(Func<WireGuardBench, Task> test, string name)
    {
        Seeds.Run($"{nameof(SimulatedWireGuardTests)}.{name}", 1, run =>
        {
            var process = run.Loop.Start("contract");
            var ended = process.Run(() => test(new Bench(run, process)));
            run.Check(run.Loop.RunUntil(() => ended.IsCompleted, TimeSpan.FromMinutes(1)), "the test does not end");
        });
        return Task.CompletedTask;
    }

    private sealed class Bench : WireGuardBench
    {
        private readonly SimulatedMachine _own, _peer;

        public Bench(SimulationRun run, SimulatedProcess process)
        {
            var network = new MachineNetwork();
            (_own, _peer) = (Machine("own", "192.0.2.1"), Machine("peer", "192.0.2.2"));
            Subject = new SimulatedWireGuard(run, process, _own.WireGuard);

            SimulatedMachine Machine(string name, string vtep)
            {
                var machine = SimulatedMachine.WithoutAgent(run, new MachineSpec { Name = name, Vtep = vtep, Network = network });
                machine.Encryption = machine.Encryption with { Port = Port };
                return machine;
            }
        }

        public override IWireGuard Subject { get; }

        public override IpAddress PeerVtep => IpAddress.Parse(_peer.Spec.Vtep);

        protected override PublicKey PeerKey { get; } = new(new byte[PublicKey.Bytes]);

        public override Task AcceptAtPeerAsync(PeerSession session)
        {
            var reverse = session with { OwnKey = session.PeerKey, PeerKey = session.OwnKey, Vteps = [IpAddress.Parse(_own.Spec.Vtep)], IsActive = false };
            _peer.WireGuard.Apply(_peer.WireGuard.Setup with { Sessions = _peer.WireGuard.Setup.Sessions.Add(reverse) });
            return Task.CompletedTask;
        }

        public override async Task AwaitHandshakeAsync(PeerSession session) =>
            Assert.NotNull((await Subject.ReadAsync(default)).Sessions[session.Keys].LastHandshake);

        public override Task<Delivery> SendAsync() => Task.FromResult(_own.WireGuard.Send(_peer.WireGuard));

        public override Task<Delivery> ReceivePlaintextAsync() => Task.FromResult(_peer.WireGuard.Send(_own.WireGuard));
    }
}
