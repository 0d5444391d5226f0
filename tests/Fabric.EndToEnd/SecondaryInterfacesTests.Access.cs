using Fabric.Compatibility.Agent;
using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed partial class SecondaryInterfacesTests
{
    [SkippableFact]
    [Trait("Tier", "all")]
    public Task The_network_of_an_ovn4nfv_object_admits_only_its_namespace_until_it_selects_others() => lab.TestAsync(async () =>
    {
        const string Interface = """{"interface": [{"name": "red", "interface": "net0"}]}""";
        var kind = Ovn4nfvKind.All[0].Resource;
        ApplyKinds();
        lab.Server.Apply(Namespace("red", "none") + "---\n" + Red(""));
        await LabWait.UntilAsync(async () => (await lab.Api.GetAsync(kind, "red", "red", default)).Status?.State == "Created", "the network exists", Long);
        using var stranger = await NewAsync(lab.First, "stranger", (Nfn, Interface));
        using var choosy = await NewAsync(lab.First, "choosy", (Nfn, Interface.Replace("}]", """, "ipAddress": "172.16.77.9"}]""", StringComparison.Ordinal)));

        Assert.Contains("select the namespace default in the annotation fabric.cni.dev/namespace-selector of Network red/red",
            (await stranger.Call("ADD").RunAsync()).MustFail(7).Message, StringComparison.Ordinal);
        Assert.Equal(["lo"], DevicesOf(stranger));

        lab.Server.Apply(Red("fabric.cni.dev/namespace-selector: kubernetes.io/metadata.name=default"));
        await LabWait.UntilAsync(async () => (await stranger.Call("ADD").RunAsync()).ExitCode == 0, "the pod is admitted", Long);
        Assert.StartsWith("172.16.77.", AddressOf(stranger, "net0"), StringComparison.Ordinal);
        Assert.Contains("may not choose the address 172.16.77.9 on network red: set the annotation fabric.cni.dev/allow-static-addresses",
            (await choosy.Call("ADD").RunAsync()).MustFail(7).Message, StringComparison.Ordinal);

        (await stranger.DelAsync()).MustSucceed();
        await lab.Api.DeleteAsync(kind, "red", "red", null, default);
        await LabWait.UntilAsync(async () => (await NodeAdmin.NetworksAsync(lab.First)).Networks.IsEmpty, "the network goes with its object", Long);
        await MustLeaveNothingAsync();

        static string Red(string annotations) => $$"""
            apiVersion: k8s.plugin.opnfv.org/v1alpha1
            kind: Network
            metadata: {name: red, namespace: red, annotations: { {{annotations}} } }
            spec: {cniType: ovn4nfv, ipv4Subnets: [{name: v4, subnet: 172.16.77.0/24}]}
            """;
    });
}
