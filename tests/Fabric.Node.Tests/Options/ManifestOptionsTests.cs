using Fabric.Agent.Options;
using Fabric.Messages;
using YamlDotNet.RepresentationModel;

namespace Fabric.Node.Tests;

/// <summary>The agent takes the configuration of each of the rendered manifests.</summary>
public sealed class ManifestOptionsTests
{
    [Theory]
    [InlineData("fabric.yaml", "system", ServiceScope.Pods)]
    [InlineData("fabric-ovs-in-pod.yaml", "system", ServiceScope.Pods)]
    [InlineData("fabric-etcd-store.yaml", "system", ServiceScope.Pods)]
    [InlineData("fabric-kind.yaml", "netdev", ServiceScope.Pods)]
    [InlineData("fabric-without-kube-proxy.yaml", "system", ServiceScope.All)]
    public void The_agent_accepts_the_configuration_of_each_manifest(string manifest, string datapath, ServiceScope services)
    {
        var folder = Directory.CreateTempSubdirectory("fab-t-options-");
        try
        {
            var file = Path.Combine(folder.FullName, "fabric.yaml");
            var objects = Read(Path.Combine(AppContext.BaseDirectory, "manifests", manifest));
            File.WriteAllText(file, objects.Single(o => o["kind"].ToString() == "ConfigMap")["data"]["fabric.yaml"].ToString());
            var errors = new List<string>();
            var yaml = YamlOptions.Read(file, errors);
            var environment = EnvironmentOf(objects.Single(o => o["kind"].ToString() == "DaemonSet" && o["metadata"]["name"].ToString() == "fabric-node"));
            environment["FABRIC_NODE_NAME"] = "node-a";
            var options = new NodeOptionsParser(RawOptions.Merge(new Dictionary<string, string>(), environment, yaml, file, errors), errors).Parse("host");
            Assert.Empty(errors);
            Assert.Equal((datapath, "kubernetes", services), (options!.DatapathType, options.PodCidrSource, options.Services));
            Assert.NotNull(options.Kubernetes);
            Assert.Equal("/etc/cni/net.d/10-fabric.conflist", options.Installation!.Configuration);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static YamlMappingNode[] Read(string manifest)
    {
        var yaml = new YamlStream();
        using (var text = File.OpenText(manifest))
            yaml.Load(text);
        return [.. yaml.Documents.Select(d => (YamlMappingNode)d.RootNode)];
    }

    /// <summary>The agent's options among the variables that the manifest itself sets.</summary>
    private static Dictionary<string, string> EnvironmentOf(YamlMappingNode agents) =>
        ((YamlSequenceNode)agents["spec"]["template"]["spec"]["containers"][0]["env"]).Cast<YamlMappingNode>()
            .Where(v => v.Children.ContainsKey("value") && v["name"].ToString() is not "FABRIC_CONFIG" and ['F', 'A', 'B', ..])
            .ToDictionary(v => v["name"].ToString(), v => v["value"].ToString());
}
