using Fabric.Agent.Options;
using Fabric.Contracts;
using Fabric.Encryption;
using Fabric.Encryption.Agent;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Simulation;

/// <summary>A machine's encryption options, WireGuard devices and key file.</summary>
internal sealed class EncryptingMachine(SimulationRun run, SimulatedMachine machine) : MachineFeature
{
    public EncryptionOptions Options { get; set; } = new(EncryptionMode.Off, EncryptionOptions.DefaultPort, KeyLifetime: null);

    public WireGuardState WireGuard { get; } = new(run, machine);

    public SimulatedKeyStore KeyStore { get; private set; } = new();

    public override NodeOptions Configure(NodeOptions options) => options.With(Options);

    public override void AddDrivers(IServiceCollection services, SimulatedProcess process) =>
        services.AddSingleton<IWireGuard>(new SimulatedWireGuard(run, process, WireGuard)).AddSingleton<IKeyStore>(KeyStore);

    public override void Reboot() => WireGuard.Reboot();

    public override void LoseFiles() => KeyStore = new SimulatedKeyStore();

    public override Packet Send(Packet packet, SimulatedMachine to) =>
        packet.With(OxmField.PktMark, WireGuard.Send(to.WireGuard) == Delivery.Encrypted ? DecryptedMark.Value : 0);
}

internal static class EncryptingMachines
{
    extension(SimulatedMachine machine)
    {
        public EncryptionOptions Encryption
        {
            get => machine.Feature<EncryptingMachine>().Options;
            set => machine.Feature<EncryptingMachine>().Options = value;
        }

        public WireGuardState WireGuard => machine.Feature<EncryptingMachine>().WireGuard;

        public SimulatedKeyStore KeyStore => machine.Feature<EncryptingMachine>().KeyStore;
    }
}
