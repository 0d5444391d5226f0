using Fabric.Messages;

namespace Fabric.Cli.Tests;

public sealed class VersionChecksTests
{
    [Theory]
    [InlineData("v1.24.9", CheckStatus.Failed)]
    [InlineData("v1.29.1+k3s1", CheckStatus.Warning)]
    [InlineData("v1.34.0-eks-1", CheckStatus.Passed)]
    [InlineData("containerd://1.5.18", CheckStatus.Failed)]
    [InlineData("containerd://1.6.20~ds1", CheckStatus.Passed)]
    [InlineData("containerd://2.1.4-k3s2", CheckStatus.Passed)]
    [InlineData("cri-o://1.33.1", CheckStatus.Passed)]
    [InlineData("v3.16.4", CheckStatus.Warning)]
    [InlineData("v4.2.0", CheckStatus.Passed)]
    public void An_unsupported_version_is_named(string version, CheckStatus status)
    {
        var result = version.StartsWith("v1.", StringComparison.Ordinal) ? VersionChecks.CheckKubernetes(version)
            : version.StartsWith('v') ? VersionChecks.CheckHelm(version) : VersionChecks.CheckRuntime(version);

        Assert.Equal(status, result.Status);
        Assert.Contains(version.Split('/')[^1], result.Message, StringComparison.Ordinal);
    }
}
