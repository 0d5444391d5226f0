using Fabric.Agent.CniSpec;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Tests.CniSpec;

/// <summary>The annotations of ovn4nfv's three generations, good and bad.</summary>
[Trait("Feature", "cni")]
public sealed class SecondaryInterfaceReaderTests
{
    private static readonly PodRef s_pod = new("demo", "a-1", "uid-1");

    private static (RequestedInterfaces? Wanted, CniError? Error) Read(params (string Key, string Text)[] annotations) => SecondaryInterfaceReader.Read(
        PodAnnotations.Of(annotations.ToDictionary(a => a.Key, a => a.Text)).Interfaces!, s_pod, new InterfaceName("eth0"), new CorrelationId("c1"));

    private static RequestedInterfaces Wanted(params (string Key, string Text)[] annotations)
    {
        var (wanted, error) = Read(annotations);
        Assert.Null(error);
        return wanted!;
    }

    [Fact]
    public void Nodus_and_opnfv_write_an_object_whose_members_match_in_any_case()
    {
        var wanted = Wanted((InterfaceAnnotations.NfnKey, """
            { "type": "ovn4nfv", "interface": [{"name": "ovn-port-net", "interface": "net2", "defaultGateway": "false"},
              {"name": "ovn-priv-net", "interface": "net3", "defaultGateway": "true", "gwipaddress": "172.16.44.201", "IPAddress": "172.16.44.9/24"}]}
            """));
        Assert.Equal(["net2 ovn-port-net", "net3 ovn-priv-net"], wanted.Secondaries.Select(o => $"{o.Name} {o.Network}"));
        Assert.Equal(("172.16.44.9", "172.16.44.201", true),
            ($"{wanted.Secondaries[1].Address}", $"{wanted.Secondaries[1].Gateway}", wanted.Secondaries[1].IsDefaultGateway));
        Assert.Equal(new RequestedRoute(Cidr.Parse("0.0.0.0/0"), IpAddress.Parse("172.16.44.201")), Assert.Single(wanted.Secondaries[1].AllRoutes));
    }

    [Fact]
    public void Onap_writes_a_list_and_its_newer_name_wins_over_the_older_one()
    {
        var wanted = Wanted(
            (InterfaceAnnotations.LegacyKey, """[{"name":"old","interface":"net9"}]"""),
            (InterfaceAnnotations.OnapKey, """
                [{ "name": "ovn-prot-net", "interface": "net0", "netType": "provider", "ipAddress": "192.168.1.3/24", "macAddress": "0a:00:00:00:00:01" },
                 { "name": "other", "interfaceRequest": "eth1", "ip_address": "192.168.2.3", "mac_address": "0a:00:00:00:00:02" }]
                """));
        Assert.Equal(["net0 192.168.1.3 0a:00:00:00:00:01", "eth1 192.168.2.3 0a:00:00:00:00:02"],
            wanted.Secondaries.Select(o => $"{o.Name} {o.Address} {o.Mac}"));
        Assert.Single(Wanted((InterfaceAnnotations.LegacyKey, """[{"name":"old","interface":"net9"}]""")).Secondaries);
    }

    [Fact]
    public void An_ovn_kubernetes_annotation_requests_no_interface() => Assert.Null(
        PodAnnotations.Of(new Dictionary<string, string> { ["ovn"] = """{"ip_address":"10.1.1.2/24"}""" }).Interfaces);

    [Fact]
    public void Generated_interface_names_skip_the_given_ones() => Assert.Equal(["net1", "net0", "net2"], Wanted(
        (InterfaceAnnotations.OnapKey, """[{"name":"a","interface":"net1"},{"name":"b"},{"name":"c"}]""")).Secondaries.Select(o => $"{o.Name}"));

    [Fact]
    public void The_first_interface_that_requests_the_default_route_gets_it() => Assert.Equal([false, true, false], Wanted(
        (InterfaceAnnotations.OnapKey, """[{"name":"a"},{"name":"b","defaultGateway":"true"},{"name":"c","defaultGateway":true}]"""))
        .Secondaries.Select(o => o.IsDefaultGateway));

    [Fact]
    public void The_plugin_s_default_network_without_a_name_means_the_pod_s_own_interface()
    {
        var wanted = Wanted((InterfaceAnnotations.OnapKey,
            """[{"name":"ovn4nfvk8s-default-nw","ipAddress":"10.244.1.9"},{"name":"ovn4nfv-default-nw","interface":"net5"}]"""));
        Assert.Equal("10.244.1.9", $"{wanted.Primary!.Address}");
        Assert.Null(Assert.Single(wanted.Secondaries).Network);
    }

    [Fact]
    public void Routes_go_to_the_interface_that_they_name()
    {
        var wanted = Wanted(
            (InterfaceAnnotations.OnapKey, """[{"name":"a","interface":"net0"}]"""),
            (InterfaceAnnotations.RoutesKey, """[{"dst":"10.9.0.0/16","gw":"10.8.0.1","dev":"net0"},{"dst":"192.0.2.1","dev":"eth0"}]"""));
        Assert.Equal(new RequestedRoute(Cidr.Parse("10.9.0.0/16"), IpAddress.Parse("10.8.0.1")), Assert.Single(wanted.Secondaries[0].Routes));
        Assert.Equal(new RequestedRoute(Cidr.Parse("192.0.2.1/32"), null), Assert.Single(wanted.PrimaryRoutes));
    }

    [Theory]
    [InlineData("{", " = {", "JSON")]
    [InlineData("[]", " = []", "an object like")]
    [InlineData("""{"type":"calico"}""", ": type = \"calico\"", "\"ovn4nfv\"")]
    [InlineData("""{"interface":{}}""", ": interface = {}", "a list like")]
    [InlineData("""{"interface":["net0"]}""", ": interface[0] = \"net0\"", "an object")]
    [InlineData("""{"interface":[{"interface":"net0"}]}""", ": interface[0].name is missing", "a virtual network's name")]
    [InlineData("""{"interface":[{"name":"-a"}]}""", ": interface[0].name = \"-a\"", "a virtual network's name")]
    [InlineData("""{"interface":[{"name":7}]}""", ": interface[0].name = 7", "a string")]
    [InlineData("""{"interface":[{"name":"a","interface":"a/b"}]}""", ": interface[0].interface = \"a/b\"", "an interface's name")]
    [InlineData("""{"interface":[{"name":"a","interface":"eth0"}]}""", ": interface[0].interface = \"eth0\"", "another name")]
    [InlineData("""{"interface":[{"name":"a","interface":"n"},{"name":"b","interface":"n"}]}""", ": interface[1].interface = \"n\"", "no other interface")]
    [InlineData("""{"interface":[{"name":"a","netType":"sriov"}]}""", ": interface[0].netType = \"sriov\"", "\"virtual\" or \"provider\"")]
    [InlineData("""{"interface":[{"name":"a","ipAddress":"10.9"}]}""", ": interface[0].ipAddress = \"10.9\"", "an IP address")]
    [InlineData("""{"interface":[{"name":"a","macAddress":"01:00:00:00:00:01"}]}""", ": interface[0].macAddress = ", "unicast")]
    [InlineData("""{"interface":[{"name":"a","gwIPaddress":"x"}]}""", ": interface[0].gwIPaddress = \"x\"", "an IP address")]
    [InlineData("""{"interface":[{"name":"a","defaultGateway":"yes"}]}""", ": interface[0].defaultGateway = \"yes\"", "\"true\" or \"false\"")]
    public void An_invalid_value_is_reported_with_its_path_and_the_expected_format(string text, string place, string rule) =>
        MustName(Read((InterfaceAnnotations.NfnKey, text)).Error, InterfaceAnnotations.NfnKey, place, rule);

    [Theory]
    [InlineData("{}", " = {}", "a list like")]
    [InlineData("[1]", ": [0] = 1", "an object")]
    [InlineData("""[{"dev":"eth0"}]""", ": [0].dst is missing", "ADDRESS/PREFIX")]
    [InlineData("""[{"dst":"10.0.0.1/8","dev":"eth0"}]""", ": [0].dst = \"10.0.0.1/8\"", "host bits zero")]
    [InlineData("""[{"dst":"10.0.0.0/8","gw":"fd00::1","dev":"eth0"}]""", ": [0].gw = \"fd00::1\"", "an IPv4 address")]
    [InlineData("""[{"dst":"10.0.0.0/8"}]""", ": [0].dev is missing", "the name of an interface")]
    [InlineData("""[{"dst":"10.0.0.0/8","dev":"net7"}]""", ": [0].dev = \"net7\"", "an interface of the pod: eth0")]
    public void An_invalid_route_is_reported(string text, string place, string rule) =>
        MustName(Read((InterfaceAnnotations.RoutesKey, text)).Error, InterfaceAnnotations.RoutesKey, place, rule);

    private static void MustName(CniError? error, string key, string place, string rule)
    {
        Assert.Equal(CniErrorCode.InvalidConfiguration, error!.Code);
        Assert.Contains($"annotation {key} of pod demo/a-1{place}", error.Message, StringComparison.Ordinal);
        Assert.Contains(rule, error.Message, StringComparison.Ordinal);
    }
}
