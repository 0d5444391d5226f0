using System.Text.Json.Nodes;

namespace Fabric.EndToEnd;

/// <summary>A pod with more than one interface, as Multus makes them.</summary>
[Collection(nameof(CniLab))]
public sealed class SeveralInterfacesTests(CniLab lab)
{
    [SkippableFact]
    public Task A_second_interface_attaches_and_the_first_one_s_default_route_stays() => lab.TestAsync(async () =>
    {
        using var other = await lab.First.AddPodAsync();
        using var pod = await lab.First.AddPodAsync();
        var before = pod.Namespace.Ip("route", "show", "default");

        var second = await MustAttachAsync(pod, "{}");

        Assert.Equal(before, pod.Namespace.Ip("route", "show", "default"));
        Assert.Null(second.Json["routes"]);
        Assert.Equal("10.244.0.1", second.Json["ips"]![0]!["gateway"]!.GetValue<string>());
        pod.MustPing(other.Address);
        (await (pod.Call("DEL") with { IfName = "net1" }).RunAsync()).MustSucceed();
        (await pod.CheckAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task An_interface_attaches_beside_another_plugin_s_eth0() => lab.TestAsync(async () =>
    {
        using var pod = lab.First.NewPod();
        pod.Namespace.Ip("link", "add", "eth0", "type", "veth", "peer", "name", "elsewhere");
        pod.Namespace.Ip("address", "add", "192.0.2.2/24", "dev", "eth0");
        pod.Namespace.Ip("link", "set", "eth0", "up");
        pod.Namespace.Ip("route", "add", "default", "via", "192.0.2.1");

        var second = await MustAttachAsync(pod, "{}");

        Assert.Contains("via 192.0.2.1 dev eth0", pod.Namespace.Ip("route", "show", "default"), StringComparison.Ordinal);
        Assert.Null(second.Json["routes"]);
        pod.MustPing("10.244.0.1");
        (await (pod.Call("DEL") with { IfName = "net1" }).RunAsync()).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task Of_two_interfaces_with_one_ipam_route_the_first_keeps_it() => lab.TestAsync(async () =>
    {
        Skip.If(!File.Exists("/usr/lib/cni/static"), "the reference plugin static is not installed");
        using var pod = lab.First.NewPod();
        var first = (await (pod.Call("ADD") with { CniVersion = "1.0.0", Extra = Static("10.244.0.211") }).RunAsync()).MustSucceed();

        var second = await MustAttachAsync(pod, Static("10.244.0.212"));

        Assert.Equal("""[{"dst":"198.51.100.0/24","gw":"10.244.0.1"}]""", first.Json["routes"]!.ToJsonString());
        Assert.Null(second.Json["routes"]);
        Assert.Contains("dev eth0", pod.Namespace.Ip("route", "show", "198.51.100.0/24"), StringComparison.Ordinal);
        foreach (var (name, address) in ((string, string)[])[("net1", "10.244.0.212"), ("eth0", "10.244.0.211")])
            (await (pod.Call("DEL") with { CniVersion = "1.0.0", IfName = name, Extra = Static(address) }).RunAsync()).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    /// <summary>Attaches <c>net1</c>, twice with the same answer, which CHECK then accepts.</summary>
    private static async Task<CniRun> MustAttachAsync(Pod pod, string extra)
    {
        var call = pod.Call("ADD") with { CniVersion = "1.0.0", IfName = "net1", Extra = extra };
        var added = (await call.RunAsync()).MustSucceed();
        Assert.Equal(added.Stdout, (await call.RunAsync()).MustSucceed().Stdout);
        (await (call with { Command = "CHECK", PrevResult = added.Json }).RunAsync()).MustSucceed();
        return added;
    }

    private static string Static(string address) => new JsonObject
    {
        ["ipam"] = new JsonObject
        {
            ["type"] = "static",
            ["addresses"] = new JsonArray(new JsonObject { ["address"] = address + "/24", ["gateway"] = "10.244.0.1" }),
            ["routes"] = new JsonArray(new JsonObject { ["dst"] = "198.51.100.0/24", ["gw"] = "10.244.0.1" }),
        },
    }.ToJsonString();
}
