using Fabric.Agent.Base;

namespace Fabric.Node.Tests;

public sealed class StateDirectoryTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");

    [Theory]
    [InlineData("", "a", true)]
    [InlineData("a", "a", true)]
    [InlineData("a", "b a", true)]
    [InlineData("a b", "b", true)]
    [InlineData("a", "b", false)]
    public void A_pod_CIDR_stays_confirmed_while_a_certificate_authority_remains(string before, string after, bool isConfirmed)
    {
        using var directory = StateDirectory.Open(_folder.FullName);
        directory.SaveKubernetesAuthorities([.. before.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);
        directory.MarkCidrsConfirmed("boot");
        directory.SaveKubernetesAuthorities([.. after.Split(' ')]);
        Assert.Equal(isConfirmed, directory.IsBootConfirmed("boot"));
    }

    public void Dispose() => _folder.Delete(recursive: true);
}
