using System.Text.Json.Nodes;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Virtual functions of NICs as pods' interfaces, with ovs-cni's <c>deviceID</c> (docs/reference/compatibility.md).</summary>
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
[Trait("Tier", "all")]
public sealed class HardwareOffloadTests(HardwareLab lab) : IClassFixture<HardwareLab>
{
    [SkippableFact]
    public Task A_virtual_function_is_the_pod_s_interface_until_the_pod_is_deleted() => lab.TestAsync(async () =>
    {
        Skip.If(!File.Exists("/usr/lib/cni/static"), "the reference plugin static is not installed");
        var function = lab.NewFunction();
        var before = lab.OnHost(SwitchdevCard.Device(function));
        using var other = await lab.AddPodAsync("\"bridge\": \"br1\", \"vlan\": 42");
        other.SetAddress("192.0.2.1/24");
        using var pod = await lab.AddPodAsync($$"""
            "bridge": "br1", "vlan": 42, "mtu": 1400, "deviceID": "{{SwitchdevCard.FunctionAddress(function)}}",
            "args": { "cni": { "mac": "02:00:00:00:42:01" } }, "ipam": { "type": "static", "addresses": [ { "address": "192.0.2.2/24" } ] }
            """);

        var representor = SwitchdevCard.Representor(function);
        Assert.Equal(representor, pod.HostInterface);
        Assert.Equal(("br1", "42"), (lab.BridgeOf(representor), lab.PortOf(representor, "tag")));
        Assert.Equal("02:00:00:00:42:01", pod.Added!.Json["interfaces"]![1]!["mac"]!.GetValue<string>());
        Assert.Equal("192.0.2.2/24", pod.Added.Json["ips"]![0]!["address"]!.GetValue<string>());
        Assert.Contains("mtu 1400", pod.Namespace.Ip("link", "show", "net1"), StringComparison.Ordinal);
        Assert.Contains("02:00:00:00:42:01", pod.Namespace.Ip("link", "show", "net1"), StringComparison.Ordinal);
        Assert.Equal("", lab.OnHost(SwitchdevCard.Device(function)));
        pod.Pod.MustPing("192.0.2.1");
        (await pod.CheckAsync()).MustSucceed();
        Assert.Equal(pod.Added.Stdout, (await pod.Call("ADD").RunAsync()).MustSucceed().Stdout);

        (await pod.DelAsync()).MustSucceed();

        Assert.Equal("", lab.BridgeOf(representor));
        Assert.Throws<LabException>(() => pod.Namespace.Ip("link", "show", "net1"));
        AssertBack(function);
        Assert.Equal(MacOf(before), MacOf(lab.OnHost(SwitchdevCard.Device(function))));
        Assert.Contains("mtu 1500", lab.OnHost(SwitchdevCard.Device(function)), StringComparison.Ordinal);
        (await pod.DelAsync()).MustSucceed();
    });

    [SkippableTheory]
    [InlineData("pf0")]
    [InlineData("c1pf0")]
    public Task Without_a_bridge_the_card_s_own_is_used(string port) => lab.TestAsync(async () =>
    {
        var number = lab.NewFunction(port: port);
        using var pod = await lab.AddPodAsync($"\"deviceID\": \"{SwitchdevCard.FunctionAddress(number)}\"");

        Assert.Equal("br1", lab.BridgeOf(SwitchdevCard.Representor(number)));
        Assert.Equal(MacOf(pod.Namespace.Ip("link", "show", "net1")), pod.Added!.Json["interfaces"]![1]!["mac"]!.GetValue<string>());
    });

    [SkippableFact]
    public Task A_function_that_a_program_drives_has_a_port_and_no_interface() => lab.TestAsync(async () =>
    {
        var function = lab.NewFunction(driver: "vfio-pci");
        using var pod = await lab.AddPodAsync($$"""
            "bridge": "br1", "vlan": 7, "deviceID": "{{SwitchdevCard.FunctionAddress(function)}}", "ipam": { "type": "static", "addresses": [] }
            """);

        Assert.Equal(("br1", "7"), (lab.BridgeOf(SwitchdevCard.Representor(function)), lab.PortOf(pod.HostInterface, "tag")));
        Assert.Equal("net1", pod.Added!.Json["interfaces"]![1]!["name"]!.GetValue<string>());
        Assert.Null(pod.Added.Json["ips"]);
        Assert.Throws<LabException>(() => pod.Namespace.Ip("link", "show", "net1"));
        (await pod.CheckAsync()).MustSucceed();
        (await FabricTool.RunAsync(lab.First, "verify")).MustEndWith(0);
        (await pod.DelAsync()).MustSucceed();
        Assert.Equal("", lab.BridgeOf(SwitchdevCard.Representor(function)));
    });

    [SkippableFact]
    public Task What_somebody_changes_is_repaired_and_the_commands_know_the_port() => lab.TestAsync(async () =>
    {
        var function = lab.NewFunction();
        var representor = SwitchdevCard.Representor(function);
        using var pod = await lab.AddPodAsync($"\"bridge\": \"br1\", \"vlan\": 100, \"deviceID\": \"{SwitchdevCard.FunctionAddress(function)}\"");
        Assert.Contains(representor, (await FabricTool.RunAsync(lab.First, "ports", "--output", "json")).MustEndWith(0).Stdout, StringComparison.Ordinal);
        Assert.Contains($"virtual function {SwitchdevCard.FunctionAddress(function)}",
            (await FabricTool.RunAsync(lab.First, "timeline", $"default/{pod.Pod.ContainerId}")).MustEndWith(0).Stdout, StringComparison.Ordinal);
        (await FabricTool.RunAsync(lab.First, "verify")).MustEndWith(0);

        lab.First.Ovs.Vsctl("del-port", representor);
        LabWait.Until(() => lab.BridgeOf(representor) == "br1", "the port is back");
        lab.First.Namespace.Ip("link", "set", representor, "down");
        LabWait.Until(() => lab.OnHost(representor).Contains(",UP", StringComparison.Ordinal), "the representor is up again");

        lab.First.Agent!.Kill();
        File.Delete(lab.First.JournalPath);
        File.Delete(lab.First.JournalPath + "-wal");
        await lab.First.StartAsync();
        (await pod.CheckAsync()).MustSucceed();
        (await pod.DelAsync()).MustSucceed();
        AssertBack(function);
    });

    [SkippableFact]
    public Task An_agent_that_is_killed_while_it_attaches_loses_no_function() => lab.TestAsync(async () =>
    {
        var function = lab.NewFunction();
        for (var round = 0; round < 5; round++)
        {
            using var pod = lab.NewPod($"\"bridge\": \"br1\", \"deviceID\": \"{SwitchdevCard.FunctionAddress(function)}\"");
            using var add = pod.Call("ADD").Start(("FABRIC_CNI_WAIT_MS", "0"));
            Moments.Pass(TimeSpan.FromMilliseconds(round * 8));
            await lab.First.CrashAndRestartAsync();
            await CniCall.ReadAsync(add);

            if (round % 2 == 0)
                (await pod.Call("ADD").RunAsync()).MustSucceed();
            (await pod.DelAsync()).MustSucceed();

            AssertBack(function);
            Assert.Equal("", lab.BridgeOf(SwitchdevCard.Representor(function)));
        }
    });

    [SkippableFact]
    public Task A_function_that_the_kernel_has_given_back_gets_its_name_again() => lab.TestAsync(async () =>
    {
        var function = lab.NewFunction();
        using var pod = await lab.AddPodAsync($"\"bridge\": \"br1\", \"deviceID\": \"{SwitchdevCard.FunctionAddress(function)}\"");
        // The kernel does this with a card's devices when a namespace ends.
        pod.Namespace.Ip("link", "set", "net1", "netns", lab.First.Namespace.Name);

        (await (pod.Call("DEL") with { Netns = "" }).RunAsync()).MustSucceed();

        AssertBack(function);
        Assert.Equal("", lab.OnHost("net1"));
    });

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public Task The_next_agent_returns_the_function_of_a_pod_that_was_deleted_without_one(bool isAlive) => lab.TestAsync(async () =>
    {
        var function = lab.NewFunction();
        using var pod = await lab.AddPodAsync($"\"bridge\": \"br1\", \"deviceID\": \"{SwitchdevCard.FunctionAddress(function)}\"");
        lab.First.Agent!.Kill();
        (await pod.Call("DEL").RunWithoutAgentAsync()).MustSucceed();
        if (!isAlive)
            pod.Namespace.Ip("link", "set", "net1", "netns", lab.First.Namespace.Name);

        await lab.First.StartAsync();
        var attachment = AttachmentId.Parse($"{pod.Pod.ContainerId}/net1");
        await LabWait.UntilAsync(async () => !(await lab.First.StateAsync()).Ports.ContainsKey(attachment), "the pod is detached");

        AssertBack(function);
        Assert.Equal("", lab.BridgeOf(SwitchdevCard.Representor(function)));
    });

    [SkippableFact]
    public Task An_add_that_fails_gives_the_function_back() => lab.TestAsync(async () =>
    {
        var function = lab.NewFunction();
        using var pod = lab.NewPod(
            $"\"bridge\": \"br1\", \"interface_type\": \"nonsense\", \"deviceID\": \"{SwitchdevCard.FunctionAddress(function)}\"");

        (await pod.Call("ADD").RunAsync()).MustFail(101);

        LabWait.Until(() => lab.OnHost(SwitchdevCard.Device(function)).Length > 0, "the function is back on the host");
        Assert.Equal("", lab.BridgeOf(SwitchdevCard.Representor(function)));
    });

    [SkippableFact]
    public Task A_device_that_no_pod_can_have_is_refused_and_nothing_is_changed() => lab.TestAsync(async () =>
    {
        var hidden = lab.NewFunction(port: null);
        lab.Card.AddDevice("0000:04:00.0");
        await RefusedAsync("eth0", 7, "deviceID = \"eth0\" is invalid: it must be a virtual function's PCI address");
        await RefusedAsync("0000:05:00.0", 7, "a device of this node");
        await RefusedAsync("0000:04:00.0", 7, "this device is not one");
        await RefusedAsync(SwitchdevCard.FunctionAddress(hidden), 7, "has no representor for VF");
        var taken = lab.NewFunction();
        using var pod = await lab.AddPodAsync($"\"bridge\": \"br1\", \"deviceID\": \"{SwitchdevCard.FunctionAddress(taken)}\"");
        await RefusedAsync(SwitchdevCard.FunctionAddress(taken), 11, $"still attached to {pod.Pod.ContainerId}/net1");
        Assert.Equal("br1", lab.BridgeOf(SwitchdevCard.Representor(taken)));
    });

    [SkippableFact]
    public Task A_vdpa_device_is_refused_by_what_its_plugin_says_of_it() => lab.TestAsync(async () =>
    {
        var function = lab.NewFunction();
        var file = Path.Combine(lab.First.Ovs.Folder, "device-info.json");
        File.WriteAllText(file, """{"type": "vdpa", "version": "1.1.0", "vdpa": {"parent-device": "vdpa0", "driver": "vhost"}}""");
        using var pod = lab.NewPod($$"""
            "bridge": "br1", "deviceID": "{{SwitchdevCard.FunctionAddress(function)}}", "runtimeConfig": { "CNIDeviceInfoFile": "{{file}}" }
            """);

        Assert.Contains("vdpa", (await pod.Call("ADD").RunAsync()).MustFail(2).Message, StringComparison.Ordinal);

        AssertBack(function);
        File.WriteAllText(file, """{"type": "pci", "version": "1.1.0", "pci": {"pci-address": "0000:03:00.2"}}""");
        (await pod.Call("ADD").RunAsync()).MustSucceed();
        (await pod.DelAsync()).MustSucceed();
    });

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_function_that_ovs_cni_has_attached_is_returned(bool isAlive) => lab.TestAsync(async () =>
    {
        var function = lab.NewFunction();
        var (device, representor) = (SwitchdevCard.Device(function), SwitchdevCard.Representor(function));
        using var pod = lab.NewPod("\"bridge\": \"br1\"");
        lab.First.Ovs.Vsctl("add-port", "br1", representor, "--", "set", "Port", representor, $"external_ids:contNetns={pod.Namespace.NetnsPath}",
            "external_ids:contIface=net1", "external_ids:owner=ovs-cni.network.kubevirt.io");
        if (isAlive)
            lab.First.Namespace.Ip("link", "set", device, "netns", pod.Namespace.Name, "name", "net1");
        Directory.CreateDirectory("/var/lib/cni/ovs-cni/cache");
        File.WriteAllText($"/var/lib/cni/ovs-cni/cache/{pod.Pod.ContainerId}-net1", new JsonObject
        {
            ["Netconf"] = new JsonObject { ["name"] = "mynet", ["type"] = "ovs", ["bridge"] = "br1", ["deviceID"] = SwitchdevCard.FunctionAddress(function) },
            ["OrigIfName"] = device, ["UserspaceMode"] = false, ["VdpaType"] = "",
        }.ToJsonString());

        (await (pod.Call("DEL") with { Netns = isAlive ? pod.Namespace.NetnsPath : "" }).RunAsync()).MustSucceed();

        AssertBack(function);
        Assert.Equal("", lab.BridgeOf(representor));
    });

    private async Task RefusedAsync(string device, int code, string reason)
    {
        using var pod = lab.NewPod($"\"bridge\": \"br1\", \"deviceID\": \"{device}\"");
        Assert.Contains(reason, (await pod.Call("ADD").RunAsync()).MustFail(code).Message, StringComparison.Ordinal);
        Assert.DoesNotContain(AttachmentId.Parse($"{pod.Pod.ContainerId}/net1"), (await lab.First.StateAsync()).Ports.Keys);
        (await pod.DelAsync()).MustSucceed();
    }

    private void AssertBack(int function)
    {
        var device = lab.OnHost(SwitchdevCard.Device(function));
        Assert.NotEqual("", device);
        Assert.DoesNotContain("alias", device + lab.OnHost(SwitchdevCard.Representor(function)), StringComparison.Ordinal);
    }

    private static string MacOf(string link) => link.Split("link/ether ")[1].Split(' ')[0];
}
