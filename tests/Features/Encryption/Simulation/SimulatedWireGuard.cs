using System.Collections.Immutable;
using Fabric.Encryption;
using Fabric.Encryption.Agent;

namespace Fabric.Simulation;

internal sealed class SimulatedWireGuard(SimulationRun run, SimulatedProcess process, WireGuardState kernel) : IWireGuard
{
    public async Task<OwnKey> CreateKeyAsync(int generation, CancellationToken cancellationToken)
    {
        await StepAsync(cancellationToken);
        byte[] bytes = [.. Enumerable.Range(0, PublicKey.Bytes).Select(_ => (byte)run.Random.Below(256))];
        return new OwnKey(new WireGuardKey(generation, new PublicKey(bytes)), [.. bytes], process.Time.GetUtcNow());
    }

    public async Task<WireGuardStatus> ReadAsync(CancellationToken cancellationToken)
    {
        await StepAsync(cancellationToken);
        return kernel.Read();
    }

    public async Task<ImmutableArray<string>> ApplyAsync(WireGuardSetup setup, CancellationToken cancellationToken)
    {
        await StepAsync(cancellationToken);
        var hasChanged = kernel.Apply(setup);
        await StepAsync(cancellationToken);
        return hasChanged ? ["WireGuard changed"] : [];
    }

    private Task StepAsync(CancellationToken cancellationToken) => Task.Delay(TimeSpan.FromMilliseconds(2), process.Time, cancellationToken);
}

internal sealed class SimulatedKeyStore : IKeyStore
{
    private ImmutableArray<OwnKey> _keys = [];

    public ImmutableArray<OwnKey> Load() => _keys;

    public void Save(ImmutableArray<OwnKey> keys) => _keys = keys;
}
