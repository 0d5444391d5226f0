using Fabric.Datapath.Drivers;
using Fabric.Encryption.Agent;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.EndToEnd;

[Trait("Feature", "encryption")]
[Trait("Tier", "release")]
public sealed class MissingModuleTests
{
    [SkippableFact]
    public async Task A_kernel_without_WireGuard_is_named_as_the_cause()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        using var scratch = LabNamespace.Create();
        Skip.If(scratch.Run("sh", "-c", "ip link add wg0 type wireguard 2>/dev/null && echo yes || true").Length > 0, "this kernel has WireGuard");
        using var wireGuard = new LinuxWireGuard(new WireGuardSettings(4789, [], 61_820, 1500), Sysctl.Proc, TimeProvider.System);

        var failure = await Assert.ThrowsAsync<KernelException>(() => wireGuard.CreateKeyAsync(1, default));

        Assert.StartsWith("the kernel has no WireGuard: install the module wireguard", failure.Message, StringComparison.Ordinal);
    }
}
