using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Fabric as a delegate of Multus: the networks of a pod's annotation, for configurations of the type fabric-cni.</summary>
[Collection(nameof(UserBridgeLab))]
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class MultusTests(UserBridgeLab lab)
{
    private const string Capabilities =
        """ "capabilities": {"ips": true, "mac": true, "portMappings": true, "bandwidth": true, "deviceID": true, "infinibandGUID": true} """;

    [SkippableTheory]
    [InlineData("0.3.1")]
    [InlineData("0.4.0")]
    [InlineData("1.0.0")]
    [InlineData("1.1.0")]
    public Task A_single_configuration_without_a_name_answers_in_its_own_version(string version) => lab.TestAsync(async () =>
    {
        using var other = await lab.First.AddPodAsync();
        using var pod = await lab.First.AddPodAsync();
        var second = new MultusDelegate(pod, "second", $$"""{"cniVersion": "{{version}}", "type": "fabric-cni"}""", "net1");

        var result = (await second.AddAsync()).MustSucceed();

        Assert.Equal(version, result.Json["cniVersion"]!.GetValue<string>());
        Assert.Equal(version[0] == '0', result.Json["ips"]![0]!["version"] is not null);
        Assert.Equal(("net1", pod.Namespace.NetnsPath),
            (result.Json["interfaces"]![1]!["name"]!.GetValue<string>(), result.Json["interfaces"]![1]!["sandbox"]!.GetValue<string>()));
        Assert.Contains((await lab.First.StateAsync()).Ports.Values, p => p.Request!.Network.Value == "second" && p.Request.Pod?.Name == pod.ContainerId);
        if (version != "0.3.1")
            (await second.CheckAsync()).MustSucceed();
        (await second.DelAsync()).MustSucceed();
        (await second.DelAsync()).MustSucceed();
        pod.MustPing(other.Address);
        await Leaks.MustBeExactlyAsync(lab.First, other, pod);
    });

    [SkippableFact]
    public Task A_selection_s_address_and_mac_count_and_what_means_nothing_here_does_no_harm() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        var second = new MultusDelegate(pod, "second", $$"""{"cniVersion": "1.0.0", "type": "fabric-cni", {{Capabilities}} }""", "net1")
        {
            Selection = """
                {"ips": ["10.244.0.77/24"], "mac": "0a:58:00:00:00:77", "deviceID": "0000:00:1f.6", "infiniband-guid": "c2:11:22:33:44:55:66:77",
                 "cni-args": {"some": ["thing"]}}
                """,
        };

        var result = (await second.AddAsync()).MustSucceed();

        Assert.Equal(("10.244.0.77", "0a:58:00:00:00:77"), (result.Address, result.Json["interfaces"]![1]!["mac"]!.GetValue<string>()));
        (await second.DelAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task A_selection_s_port_mapping_leads_to_the_delegate_s_interface() => lab.TestAsync(async () =>
    {
        // Another plugin provides eth0, or nobody does.
        using var pod = lab.First.NewPod();
        var only = new MultusDelegate(pod, "only", $$"""{"cniVersion": "1.0.0", "type": "fabric-cni", {{Capabilities}} }""", "net1")
        {
            Selection = """{"portMappings": [{"hostPort": 7090, "containerPort": 8080, "protocol": "tcp"}]}""",
        };
        (await only.AddAsync()).MustSucceed();
        using var server = LabTraffic.Serve(pod.Namespace, 8080, "only");

        Assert.StartsWith("only ", await LabTraffic.AskAsync(lab.First.Namespace, lab.First.Lab.Address.ToString(), 7090), StringComparison.Ordinal);
        (await only.CheckAsync()).MustSucceed();
        (await only.DelAsync()).MustSucceed();
        Assert.Null(await LabTraffic.AskAsync(lab.First.Namespace, lab.First.Lab.Address.ToString(), 7090));
    });

    [SkippableTheory]
    [InlineData(""" "type": "macvlan", "master": "multus-lan", "mode": "bridge" """)]
    [InlineData(""" "type": "bridge", "bridge": "multus-br" """)]
    public Task Another_plugins_interface_works_beside_Fabrics(string plugin) => lab.TestAsync(async () =>
    {
        using var one = await lab.First.AddPodAsync();
        using var other = await lab.First.AddPodAsync();
        lab.First.Namespace.Ip("link", "add", "multus-lan", "up", "type", "veth", "peer", "name", "multus-switch");
        lab.First.Namespace.Ip("link", "set", "multus-switch", "up");
        try
        {
            MultusDelegate[] delegates = [Attach(one, 1), Attach(other, 2)];
            foreach (var second in delegates)
                (await second.AddAsync()).MustSucceed();

            one.MustPing("172.16.44.2");
            await LabWait.UntilAsync(() => Task.FromResult(!IsTentative(one) && !IsTentative(other)), "duplicate address detection has ended");
            one.MustPing("fd00:44::2");
            one.MustPing(other.Address);

            foreach (var second in delegates)
                (await second.DelAsync()).MustSucceed();
            one.MustPing(other.Address);
        }
        finally
        {
            lab.First.Namespace.Run("sh", "-c", "ip link delete multus-lan; ip link delete multus-br; true");
        }

        static bool IsTentative(Pod pod) => pod.Namespace.Run("ip", "address", "show", "net1", "tentative").Length > 0;

        MultusDelegate Attach(Pod pod, int host) => new(pod, "lan", $$"""
            {"cniVersion": "1.0.0", {{plugin}},
             "ipam": {"type": "static", "addresses": [{"address": "172.16.44.{{host}}/24"}, {"address": "fd00:44::{{host}}/64"}]} }
            """, "net1");
    });

    [SkippableFact]
    public Task One_network_twice_on_a_pod_gives_two_interfaces() => lab.TestAsync(async () =>
    {
        using var pod = await lab.First.AddPodAsync();
        var delegates = new[] { "net1", "net2" }.Select(name => new MultusDelegate(pod, "twice", """{"cniVersion": "1.0.0", "type": "fabric-cni"}""", name)).ToArray();

        var (one, two) = ((await delegates[0].AddAsync()).MustSucceed(), (await delegates[1].AddAsync()).MustSucceed());

        Assert.Equal(3, new[] { pod.Address, one.Address, two.Address }.Distinct().Count());
        (await delegates[0].CheckAsync()).MustSucceed();
        (await delegates[0].DelAsync()).MustSucceed();
        (await delegates[1].CheckAsync()).MustSucceed();
        (await delegates[1].DelAsync()).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First, pod);
    });

    [SkippableFact]
    public Task A_list_s_later_plugin_changes_the_interface_and_check_and_DEL_go_by_its_result() => lab.TestAsync(async () =>
    {
        const string Mac = "0a:58:00:00:00:78";
        using var pod = await lab.First.AddPodAsync();
        var kept = Path.Combine(Path.GetDirectoryName(lab.First.LogFile)!, "tuning");
        var list = new MultusDelegate(pod, "list", $$"""
            {"cniVersion": "1.0.0", "name": "tuned", "plugins": [{"type": "fabric-cni"}, {"type": "tuning", "mac": "{{Mac}}", "dataDir": "{{kept}}"}]}
            """, "net1");

        Assert.Equal(Mac, (await list.AddAsync()).MustSucceed().Json["interfaces"]![1]!["mac"]!.GetValue<string>());

        await lab.First.WaitForEventAsync<PortEvent.MacChanged>(e => e.Mac.ToString() == Mac, "the new MAC is recorded");
        (await list.CheckAsync()).MustSucceed();
        (await list.DelAsync()).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First, pod);
    });
}
