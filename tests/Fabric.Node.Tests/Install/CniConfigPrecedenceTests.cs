using Fabric.Node.Install;

namespace Fabric.Node.Tests;

/// <summary>Which of a directory's configurations a runtime gives its pods, as containerd, CRI-O and Multus choose it.</summary>
public sealed class CniConfigPrecedenceTests : IDisposable
{
    private const string Own = "10-fabric.conflist";

    private const string List = """{"cniVersion":"1.0.0","name":"pods","plugins":[{"type":"fabric-cni"}]}""";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-order-");

    public CniConfigPrecedenceTests() => Write(Own, List);

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("05-calico.conflist", """{"name":"k8s","plugins":[{"type":"calico"},{"type":"portmap"}]}""", "calls calico, portmap")]
    [InlineData("10-containerd-net.conf", """{"name":"old","type":"bridge"}""", "calls bridge")]
    [InlineData("1.json", """{"name":"old","type":"flannel"}""", "calls flannel")]
    // A dot comes before digits.
    [InlineData(".conf", """{"name":"old","type":"ptp"}""", "calls ptp")]
    [InlineData("05-half.conflist", """{"name":"k8s","plug""", "containerd then uses none")]
    [InlineData("05-list.conf", """{"name":"k8s","plugins":[]}""", "containerd then uses none")]
    [InlineData("05-bare.conf", "[1]", "containerd then uses none")]
    [InlineData("00-multus.conf", """{"type":"multus","delegates":[{"type":"calico"}]}""", "calls multus")]
    [InlineData("00-multus.conf", """{"type":"multus-shim","clusterNetwork":"/host/etc/cni/net.d/05-cilium.conflist"}""", "which is gone; restart Multus")]
    [InlineData("00-multus.conf", """{"type":"multus-shim","clusterNetwork":"/host/etc/cni/net.d/99-other.conf"}""", "calls multus-shim")]
    public void An_earlier_config_that_does_not_call_Fabric_is_reported(string name, string content, string said)
    {
        Write("99-other.conf", """{"name":"other","type":"bridge"}""");
        Write(name, content);
        var fault = Fault();
        Assert.Contains(said, fault, StringComparison.Ordinal);
        Assert.Contains($"remove {name}, or give it a name that comes after {Own}", fault, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("11-calico.conflist", """{"name":"k8s","plugins":[{"type":"calico"}]}""")]
    [InlineData("87-podman-bridge.conflist", """{"name":"podman","plugins":[{"type":"bridge"}]}""")]
    [InlineData("YYY-istio-cni.conf", """{"type":"istio-cni"}""")]
    [InlineData("05-calico.conflist.bak", """{"name":"k8s","plugins":[{"type":"calico"}]}""")]
    [InlineData("05-calico.kubeconfig", "apiVersion: v1")]
    // istio-cni's own copy of the list, with its plugin.
    [InlineData("02-istio-cni.conflist", """{"name":"pods","plugins":[{"type":"fabric-cni"},{"type":"istio-cni"}]}""")]
    [InlineData("00-multus.conf", """{"type":"multus","delegates":[{"name":"pods","plugins":[{"type":"fabric-cni"}]}]}""")]
    [InlineData("00-multus.conf", """{"type":"multus-shim","clusterNetwork":"/host/etc/cni/net.d/10-fabric.conflist"}""")]
    [InlineData("00-multus.conf", """{"type":"multus","clusterNetwork":"10-fabric"}""")]
    // An object of the API, which Multus alone can look up.
    [InlineData("00-multus.conf", """{"type":"multus","clusterNetwork":"default-network"}""")]
    [InlineData("00-multus.conf", """{"type":"multus-shim","socketDir":"/run/multus"}""")]
    public void A_file_that_sorts_later_is_not_a_config_or_calls_Fabric_is_accepted(string name, string content)
    {
        Write(name, content);
        Assert.Null(Fault());
    }

    [Fact]
    public void The_default_network_of_CRI_O_overrides_the_file_order()
    {
        Write("05-calico.conflist", """{"name":"k8s","plugins":[{"type":"calico"}]}""");
        Assert.Null(Fault("pods"));
        Assert.Contains("cni_default_network is \"k8s\"", Fault("k8s"), StringComparison.Ordinal);
    }

    private string? Fault(string chosen = "") => CniConfigPrecedence.FindFault(Path.Combine(_folder.FullName, Own), chosen);

    private void Write(string name, string content) => File.WriteAllText(Path.Combine(_folder.FullName, name), content);
}
