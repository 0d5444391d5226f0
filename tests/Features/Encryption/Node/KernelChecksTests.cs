using Fabric.Node.Checks;
using Fabric.Node.Install;
using Fabric.Node.Tests.Kubernetes;
using Fabric.TestSetup;

namespace Fabric.Node.Tests;

[Trait("Feature", "encryption")]
public sealed class KernelChecksTests : IDisposable
{
    private readonly DirectoryInfo _host = Directory.CreateTempSubdirectory("fab-t");

    public void Dispose() => _host.Delete(recursive: true);

    [Theory]
    [InlineData("", "ovs_datapath wireguard", "has openvswitch and vxlan and wireguard")]
    [InlineData("kernel/net/openvswitch/openvswitch.ko.xz: kernel/net/nsh/nsh.ko.xz", "wireguard", "has openvswitch and vxlan and wireguard")]
    [InlineData("", "ovs_datapath", "lacks the module wireguard")]
    [InlineData("", "", "lacks the module openvswitch and wireguard")]
    public void Code_that_is_built_in_counts_like_a_module(string modules, string families, string message)
    {
        _host.CreateSubdirectory("sys/module/vxlan");
        if (modules.Length > 0)
            File.WriteAllText(Path.Combine(_host.CreateSubdirectory("lib/modules/7.2").FullName, "modules.dep"), modules);
        var options = SampleOptions.Parameters("a").Options.WithFeatures(("encryption", "wireguard"));

        var result = KernelChecks.CheckModules(options, new HostFileSystem(_host.FullName), "7.2", families.Split(' ').Contains);

        Assert.Equal($"Linux 7.2 {message}", result.Message);
    }
}
