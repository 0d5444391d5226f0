using System.Text;
using Fabric.Agent.CniSpec;
using Fabric.Compatibility.Agent;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Node.Tests.OvsCni;

/// <summary>Configurations of ovs-cni (docs/reference/compatibility.md).</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class OvsNetworkTests
{
    private static readonly CorrelationId s_id = new("cni-1");

    private static CniRequestFrame Frame(string members, string command = "ADD", string args = "") => new(
        command, "c0ffee", "/run/netns/x", "net1", args, "/opt/cni/bin", CniNetNs.Attached,
        Encoding.UTF8.GetBytes($$"""{"cniVersion": "0.4.0", "name": "mynet", "type": "ovs" {{(members.Length > 0 ? "," : "")}} {{members}} }"""));

    private static CniConfiguration Read(string members, string args = "", string command = "ADD") =>
        Assert.IsType<CniParseResult.Parsed>(CniRequest.Parse(Frame(members, command, args), s_id, new OvsConfigurationReader())).Request.Configuration;

    private static OvsNetwork Ovs(string members, string args = "") => Read(members, args).Ovs!;

    [Theory]
    [InlineData("", "trunk", null, "")]
    [InlineData("\"vlan\": 100", "access", 100, "")]
    [InlineData("\"vlan\": 0", "access", 0, "")]
    [InlineData("\"vlan\": null, \"trunk\": []", "trunk", null, "")]
    [InlineData("\"trunk\": [{\"id\": 42}, {\"minID\": 1000, \"maxID\": 1003}]", "trunk", null, "42,1000-1003")]
    [InlineData("\"trunk\": [{\"id\": 9, \"minID\": 3, \"maxID\": 5}, {\"id\": 4}, {\"minID\": 1, \"maxID\": 3}]", "trunk", null, "1-5,9")]
    [InlineData("\"trunk\": [{\"minID\": 0, \"maxID\": 4095}]", "trunk", null, "0-4095")]
    [InlineData("\"trunk\": [{\"minID\": 5}, {\"maxID\": 9}, {}, {\"id\": 7, \"minID\": 8}]", "trunk", null, "7")]
    [InlineData("\"vlan\": 7, \"trunk\": [{\"id\": 42}]", "trunk", null, "42")]
    [InlineData("\"vlan_mode\": \"trunk\", \"vlan\": 7", "trunk", null, "")]
    [InlineData("\"vlan_mode\": \"access\", \"vlan\": 7", "access", 7, "")]
    [InlineData("\"vlan_mode\": \"native-untagged\", \"vlan\": 7, \"trunk\": [{\"id\": 42}]", "native-untagged", 7, "42")]
    [InlineData("\"vlan_mode\": \"native-tagged\", \"vlan\": 7", "native-tagged", 7, "")]
    [InlineData("\"vlan_mode\": \"dot1q-tunnel\", \"vlan\": 7, \"trunk\": [{\"id\": 42}]", "dot1q-tunnel", 7, "42")]
    public void Vlan_trunk_and_mode_make_the_port_s_vlans(string members, string mode, int? tag, string trunks)
    {
        var network = Ovs("\"bridge\": \"br1\"" + (members.Length > 0 ? ", " : "") + members);
        Assert.Equal((mode, tag, trunks), (network.VlanMode, network.Tag, UserBridgePort.FormatRanges(network.Trunks)));
    }

    [Theory]
    [InlineData("\"bridge\": 7", "bridge = 7")]
    [InlineData("\"bridge\": \"\"", "bridge = \"\"")]
    [InlineData("\"vlan\": 5", "bridge is missing")]
    [InlineData("\"bridge\": \"br1\", \"vlan\": 4096", "vlan = 4096")]
    [InlineData("\"bridge\": \"br1\", \"vlan\": -1", "vlan = -1")]
    [InlineData("\"bridge\": \"br1\", \"vlan\": \"100\"", "vlan = \"100\"")]
    [InlineData("\"bridge\": \"br1\", \"trunk\": 42", "trunk = 42")]
    [InlineData("\"bridge\": \"br1\", \"trunk\": [42]", "trunk = 42")]
    [InlineData("\"bridge\": \"br1\", \"trunk\": [{}]", "trunk = [{}]")]
    [InlineData("\"bridge\": \"br1\", \"trunk\": [{\"id\": 4096}]", "trunk.id = 4096")]
    [InlineData("\"bridge\": \"br1\", \"trunk\": [{\"minID\": 5}]", "trunk = [{\"minID\": 5}]")]
    [InlineData("\"bridge\": \"br1\", \"trunk\": [{\"maxID\": 5}]", "trunk = [{\"maxID\": 5}]")]
    [InlineData("\"bridge\": \"br1\", \"trunk\": [{\"minID\": 9, \"maxID\": 5}]", "trunk = {\"minID\": 9, \"maxID\": 5}")]
    [InlineData("\"bridge\": \"br1\", \"vlan_mode\": \"native\"", "vlan_mode = \"native\"")]
    [InlineData("\"bridge\": \"br1\", \"vlan_mode\": \"access\"", "vlan is missing")]
    [InlineData("\"bridge\": \"br1\", \"vlan_mode\": \"access\", \"vlan\": 5, \"trunk\": [{\"id\": 6}]", "trunk = [{\"id\": 6}]")]
    [InlineData("\"bridge\": \"br1\", \"mtu\": 20", "mtu = 20")]
    [InlineData("\"bridge\": \"br1\", \"ofport_request\": 65280", "ofport_request = 65280")]
    [InlineData("\"bridge\": \"br1\", \"interface_type\": 1", "interface_type = 1")]
    [InlineData("\"bridge\": \"br1\", \"deviceID\": 1", "deviceID = 1")]
    [InlineData("\"deviceID\": \"eth0\"", "deviceID = \"eth0\"")]
    [InlineData("\"deviceID\": \"03:00.5\"", "deviceID = \"03:00.5\"")]
    [InlineData("\"deviceID\": \"0000:03:00.5/../..\"", "deviceID = \"0000:03:00.5/../..\"")]
    [InlineData("\"bridge\": \"br1\", \"runtimeConfig\": {\"CNIDeviceInfoFile\": 5}", "runtimeConfig.CNIDeviceInfoFile = 5")]
    [InlineData("\"bridge\": \"br1\", \"fabric.cni.dev/device-info\": \"{\"", "runtimeConfig.CNIDeviceInfoFile")]
    [InlineData("\"bridge\": \"br1\", \"fabric.cni.dev/device-info\": \"[]\"", "runtimeConfig.CNIDeviceInfoFile")]
    [InlineData("\"bridge\": \"br1\", \"fabric.cni.dev/device-info\": \"{\\\"type\\\": 5}\"", "runtimeConfig.CNIDeviceInfoFile: type = 5")]
    [InlineData("\"bridge\": \"br1\", \"socket_file\": \"ssl:192.0.2.1:6640\"", "socket_file = \"ssl:192.0.2.1:6640\"")]
    [InlineData("\"bridge\": \"br1\", \"link_state_check_retries\": -1", "link_state_check_retries = -1")]
    [InlineData("\"bridge\": \"br1\", \"link_state_check_interval\": \"1s\"", "link_state_check_interval = \"1s\"")]
    [InlineData("\"bridge\": \"br1\", \"socket_file\": \"run/db.sock\"", "socket_file = \"run/db.sock\"")]
    [InlineData("\"bridge\": \"br1\", \"socket_file\": \"tcp:127.0.0.1\"", "socket_file = \"tcp:127.0.0.1\"")]
    [InlineData("\"bridge\": \"br1\", \"args\": {\"cni\": {\"mac\": \"nonsense\"}}", "args.cni.mac = \"nonsense\"")]
    [InlineData("\"bridge\": \"br1\", \"fabric.cni.dev/ovs.conf\": \"{\"", "configuration_path")]
    [InlineData("\"bridge\": \"br1\", \"fabric.cni.dev/ovs.conf\": \"[]\"", "configuration_path")]
    [InlineData("\"fabric.cni.dev/ovs.conf\": \"{,\", \"fabric.cni.dev/ovs.conf-path\": \"/etc/ovs.conf\"",
        "configuration_path = /etc/ovs.conf is invalid: it must be a file with a JSON object; line 1, column 2")]
    public void A_bad_value_is_refused_by_its_key_and_its_pod_can_be_deleted(string members, string named)
    {
        var error = Assert.IsType<CniParseResult.Failed>(CniRequest.Parse(Frame(members), s_id, new OvsConfigurationReader())).Error;
        Assert.Equal(CniErrorCode.InvalidConfiguration, error.Code);
        Assert.StartsWith(named, error.Message, StringComparison.Ordinal);
        Assert.Contains("must be", error.Message, StringComparison.Ordinal);
        Assert.NotNull(Read(members, command: "DEL").Ovs);
    }

    [Theory]
    [InlineData("\"vlan\": 5000, \"trunk\": 4, \"vlan_mode\": \"none\"")]
    [InlineData("")]
    public void What_was_attached_can_be_deleted_after_its_configuration_was_spoilt(string members) =>
        Assert.NotNull(Read(members, command: "DEL").Ovs);

    [Theory]
    [InlineData("", "")]
    [InlineData("/run/ovs/db.sock", "unix:/run/ovs/db.sock")]
    [InlineData("unix:/run/ovs/db.sock", "unix:/run/ovs/db.sock")]
    [InlineData("tcp:127.0.0.1:6640", "tcp:127.0.0.1:6640")]
    public void The_socket_may_lack_its_type(string given, string database) =>
        Assert.Equal(database, Ovs($"\"bridge\": \"br1\", \"socket_file\": \"{given}\"").Database);

    [Fact]
    public void A_server_with_tls_is_refused_with_the_reason() => Assert.Contains("no certificate", Assert.IsType<CniParseResult.Failed>(
        CniRequest.Parse(Frame("\"bridge\": \"br1\", \"socket_file\": \"ssl:192.0.2.1:6640\""), s_id, new OvsConfigurationReader())).Error.Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("{\\\"type\\\": \\\"vdpa\\\", \\\"version\\\": \\\"1.1.0\\\", \\\"vdpa\\\": {}}", true)]
    [InlineData("{\\\"type\\\": \\\"pci\\\", \\\"pci\\\": {\\\"pci-address\\\": \\\"0000:03:00.5\\\"}}", false)]
    public void A_device_is_a_function_unless_its_plugin_says_vdpa(string info, bool isVdpa)
    {
        var ovs = Ovs($"\"deviceID\": \"0000:03:0A.5\", \"fabric.cni.dev/device-info\": \"{info}\"");
        Assert.Equal(("", "0000:03:0a.5", isVdpa), (ovs.Bridge, ovs.DeviceId, ovs.IsVdpa));
    }

    [Fact]
    public void The_link_has_as_long_as_ovs_cni_looks_for_it()
    {
        Assert.Equal(3000, Ovs("\"bridge\": \"br1\"").LinkUpTimeoutMs);
        Assert.Equal(3000, Ovs("\"bridge\": \"br1\", \"link_state_check_retries\": 0").LinkUpTimeoutMs);
        Assert.Equal(4000, Ovs("\"bridge\": \"br1\", \"link_state_check_retries\": 2, \"link_state_check_interval\": 2000").LinkUpTimeoutMs);
    }

    [Theory]
    [InlineData("\"args\": {\"cni\": {\"OVNPORT\": \"p1\"}}", "", "br-int", "p1")]
    [InlineData("\"args\": {\"cni\": {\"ovnPort\": \"p1\"}}", "IgnoreUnknown=1;OvnPort=p2", "br-int", "p2")]
    [InlineData("\"bridge\": \"br7\", \"args\": {\"cni\": {\"ovnPort\": \"p1\"}}", "", "br7", "p1")]
    [InlineData("\"deviceID\": \"0000:03:00.5\", \"args\": {\"cni\": {\"ovnPort\": \"p1\"}}", "", "br-int", "p1")]
    [InlineData("\"bridge\": \"br7\", \"args\": {\"cni\": {\"ovnPort\": 5, \"ips\": [1]}}", "", "br7", null)]
    public void An_ovn_port_needs_no_bridge(string members, string args, string bridge, string? port)
    {
        var network = Ovs(members, args);
        Assert.Equal((bridge, port), (network.Bridge, network.LogicalPort));
    }

    [Theory]
    [InlineData("", "02:00:00:00:00:02")]
    [InlineData("MAC=02:00:00:00:00:03", "02:00:00:00:00:03")]
    [InlineData("mac=02:00:00:00:00:03;K8S_POD_UID=u1", "02:00:00:00:00:03")]
    public void Cni_args_win_over_args_cni_as_in_ovs_cni(string args, string mac) =>
        Assert.Equal(mac, Read("\"bridge\": \"br1\", \"args\": {\"cni\": {\"Mac\": \"02:00:00:00:00:02\"}}", args).Mac.ToString());

    [Fact]
    public void The_configuration_wins_over_the_flat_file_and_an_empty_value_is_none()
    {
        const string File = """
            "fabric.cni.dev/ovs.conf": "{\"socket_file\": \"/a/db.sock\", \"bridge\": \"br9\", \"vlan\": 9, \"mtu\": 9000, \"ipam\": {\"type\": \"x\"}}"
            """;
        var all = Read(File);
        Assert.Equal(("unix:/a/db.sock", "br9", 9, 9000), (all.Ovs!.Database, all.Ovs!.Bridge, all.Ovs!.Tag, all.MtuBytes));
        Assert.Null(all.Ipam);
        var own = Read($"""
            {File}, "socket_file": "/b/db.sock", "bridge": "br1", "vlan": 0, "mtu": 0
            """);
        Assert.Equal(("unix:/b/db.sock", "br1", 0, 9000), (own.Ovs!.Database, own.Ovs!.Bridge, own.Ovs!.Tag, own.MtuBytes));
    }

    [Theory]
    [InlineData("10.244.0.7", "0a:58:0a:f4:00:07")]
    [InlineData("2001:db8::7", "0a:58:f1:ad:3e:62")]
    public void The_mac_follows_from_the_first_address(string address, string mac) =>
        Assert.Equal(mac, OvsMac.Of(IpAddress.Parse(address)).ToString());
}
