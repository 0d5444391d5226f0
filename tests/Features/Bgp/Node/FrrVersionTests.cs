using Fabric.Bgp.Agent;

namespace Fabric.Node.Tests.Bgp;

[Trait("Feature", "bgp")]
public sealed class FrrVersionTests
{
    [Theory]
    [InlineData("8.1", "FRR 8.1 is not supported: install 8.4 or later")]
    [InlineData("8.4.4", null)]
    [InlineData("10.3_git", null)]
    [InlineData("unknown", null)]
    public void An_FRR_that_is_too_old_is_named(string version, string? warning) =>
        Assert.Equal(warning, FrrSpeaker.WarningFor(FrrState.Parse($"!\nfrr version {version}\nfrr defaults traditional\n").Version));
}
