using System.Text.Json.Nodes;

namespace Fabric.EndToEnd;

/// <summary>Fabric behind other plugins in a list of plugins.</summary>
[Collection(nameof(CniLab))]
[Trait("Feature", "cni")]
public sealed class PrevResultTests(CniLab lab)
{
    private static readonly JsonNode Earlier = JsonNode.Parse("""
        {
          "interfaces": [{"name":"veth9","mac":"02:00:00:00:00:08"},{"name":"sdn0","mac":"02:00:00:00:00:09","sandbox":"/run/netns/x"}],
          "ips": [{"address":"192.0.2.2/24","gateway":"192.0.2.1","interface":1}],
          "routes": [{"dst":"198.51.100.0/24","gw":"192.0.2.1"}],
          "dns": {"nameservers":["192.0.2.53"]}
        }
        """)!;

    [SkippableTheory]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    [InlineData("1.0.0")]
    [InlineData("1.1.0")]
    public Task What_earlier_plugins_gave_is_passed_on_and_accepted_by_check(string version) => lab.TestAsync(async () =>
    {
        using var pod = lab.First.NewPod();
        var previous = Earlier.DeepClone();
        previous["cniVersion"] = version;
        var call = pod.Call("ADD") with { CniVersion = version, PrevResult = previous, Extra = """{"dns":{"nameservers":["10.96.0.10"]}}""" };

        var added = (await call.RunAsync()).MustSucceed();

        Assert.Equal(["veth9", "sdn0", added.Json["interfaces"]![2]!["name"]!.GetValue<string>(), "eth0"], Values(added, "interfaces", "name"));
        Assert.Equal(["192.0.2.2/24", $"{added.AddressAt(1)}/24"], Values(added, "ips", "address"));
        Assert.Equal([1, 3], added.Json["ips"]!.AsArray().Select(ip => ip!["interface"]!.GetValue<int>()));
        Assert.Equal(["198.51.100.0/24", "0.0.0.0/0"], Values(added, "routes", "dst"));
        Assert.Equal("""{"nameservers":["192.0.2.53","10.96.0.10"]}""", added.Json["dns"]!.ToJsonString());
        Assert.Equal(added.Stdout, (await call.RunAsync()).MustSucceed().Stdout);
        Assert.Equal(added.Stdout, (await (call with { PrevResult = added.Json }).RunAsync()).MustSucceed().Stdout);
        (await (call with { Command = "CHECK", PrevResult = added.Json }).RunAsync()).MustSucceed();
        (await (call with { Command = "DEL", PrevResult = added.Json }).RunAsync()).MustSucceed();
    });

    private static IEnumerable<string> Values(CniRun added, string list, string key) =>
        added.Json[list]!.AsArray().Select(item => item![key]!.GetValue<string>());
}
