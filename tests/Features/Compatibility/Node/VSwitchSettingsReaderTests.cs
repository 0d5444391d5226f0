using System.Collections.Immutable;
using Fabric.Cluster.Tests;
using Fabric.Compatibility.Agent;
using Fabric.Kubernetes;
using Fabric.Node.Tests.Kubernetes;

namespace Fabric.Node.Tests.Compatibility;

/// <summary>Where k-vswitch's settings are found, and what a start without the API has of them.</summary>
[Trait("Feature", "compatibility")]
public sealed class VSwitchSettingsReaderTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t-vswitch-");
    private readonly List<string> _said = [];

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void The_ConfigMap_counts_and_outlives_the_API_and_its_own_deletion() => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        var data = ImmutableSortedDictionary<string, string>.Empty.Add("clusterCIDR", "10.1.0.0/16").Add("overlayType", "gre");
        await api.Api.CreateAsync(ConfigMapObject.Resource, new ConfigMapObject(new ObjectMeta("k-vswitch", "kube-system"), data), default);

        var read = Assert.Single((await Reader(api).ReadAsync(default))!.Value);
        Assert.Equal(("ConfigMap kube-system/k-vswitch", false), (read.Source, read.IsPerNode));
        Assert.Equal(data, read.Values);
        Assert.Empty(_said);

        Reader(api).SaveToCache([read]);
        api.Faults.Enqueue(ApiFault.Unreachable);
        Assert.Equal(data, Assert.Single((await Reader(api).ReadAsync(default))!.Value).Values);
        Assert.Contains("the cached settings are used", Assert.Single(_said), StringComparison.Ordinal);

        await api.Api.DeleteAsync(ConfigMapObject.Resource, "kube-system", "k-vswitch", null, default);
        Assert.Equal(data, Assert.Single((await Reader(api).ReadAsync(default))!.Value).Values);
    });

    [Fact]
    public void Without_it_the_objects_count_and_without_these_there_is_nothing() => SimulatedLoop.Run(async time =>
    {
        var api = new ObservedApi(time);
        Assert.Empty((await Reader(api).ReadAsync(default))!.Value);

        api.Faults.Enqueue(ApiFault.Unavailable);
        Assert.Null(await Reader(api).ReadAsync(default));

        var definition = Path.Combine(_folder.FullName, "crd.yaml");
        File.WriteAllText(definition, """
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata: { name: vswitchconfigs.kvswitch.io }
            spec:
              group: kvswitch.io
              scope: Cluster
              names: { kind: VSwitchConfig, listKind: VSwitchConfigList, plural: vswitchconfigs, singular: vswitchconfig }
              versions:
                - { name: v1alpha1, served: true, storage: true, schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } } }
            """);
        api.Api.State.Load([definition]);
        foreach (var (name, overlay) in ((string, string)[])[("a", "gre"), ("b", "gre"), ("c", "vxlan")])
        {
            await api.Api.CreateAsync(VSwitchConfigObject.Resource, new VSwitchConfigObject(new ObjectMeta(name),
                new VSwitchConfigSpec("10.1.2.0/24", "10.1.0.0/16", "10.96.0.0/12", "192.0.2.1", overlay)), default);
        }
        var read = (await Reader(api).ReadAsync(default))!.Value;
        Assert.Equal(["VSwitchConfig a", "VSwitchConfig c"], read.Select(s => s.Source));
        Assert.Equal("10.1.0.0/16 gre 10.96.0.0/12", string.Join(' ', read[0].Values.Values));
    });

    private VSwitchSettingsReader Reader(ObservedApi api) => new(api.Api, _folder.FullName, _said.Add);
}
