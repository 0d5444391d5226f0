using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests.Services;

/// <summary>Where an agent in a pod looks for the API server, and what it says if a new node could not find it.</summary>
[Trait("Feature", "services")]
public sealed class ApiServerAddressTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-api-");

    [Theory]
    [InlineData(null, null, "https://10.96.0.1:443")]
    [InlineData("172.30.0.1\n", "6443", "https://172.30.0.1:6443")]
    [InlineData("fd00::1", "6443", "https://[fd00::1]:6443")]
    [InlineData("[fd00::1]", "6443", "https://[fd00::1]:6443")]
    [InlineData("api.example", null, "https://api.example:443")]
    public void The_ConfigMap_wins_over_the_environment(string? host, string? port, string url)
    {
        Write(host, port);
        Assert.Equal(url, Read()!.Url);
    }

    [Theory]
    [InlineData("https://api.example", "6443", "host 'https://api.example'")]
    [InlineData("api.example", "https", "port 'https'")]
    public void A_wrong_value_is_named(string host, string port, string named)
    {
        Write(host, port);
        Assert.StartsWith(named, Assert.Throws<FormatException>(Read).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_agent_that_knows_only_the_ClusterIP_warns_once_until_the_ConfigMap_is_there()
    {
        var said = new List<string>();
        var check = new ApiServerAddressCheck([Cidr.Parse("10.96.0.0/12")], Read, TimeProvider.System, new ListLogger<ApiServerAddressCheck>(said));
        check.Check();
        check.Check();
        Assert.Contains("ConfigMap fabric-system/fabric-api-server", Assert.Single(said), StringComparison.Ordinal);
        Write("172.30.0.1", "6443");
        check.Check();
        Assert.Null(check.Fault);
    }

    [Theory]
    [InlineData("fabric-without-kube-proxy.yaml")]
    [InlineData("uninstall.yaml")]
    public void The_manifests_mount_it_and_have_no_variable_for_which_the_kubelet_needs_the_API_server(string name)
    {
        var manifest = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "manifests", name));
        Assert.Contains($"mountPath: {ApiServerAddress.Folder}", manifest, StringComparison.Ordinal);
        Assert.DoesNotMatch("configMapKeyRef|secretKeyRef|envFrom", manifest);
    }

    public void Dispose() => _folder.Delete(recursive: true);

    private ApiServerAddress? Read() => ApiServerAddress.Read(_folder.FullName, name => name == "KUBERNETES_SERVICE_HOST" ? "10.96.0.1" : "443");

    private void Write(string? host, string? port)
    {
        if (host is not null)
            File.WriteAllText(Path.Combine(_folder.FullName, "host"), host);
        if (port is not null)
            File.WriteAllText(Path.Combine(_folder.FullName, "port"), port);
    }
}
