using Fabric.Agent.Options;
using Fabric.Lab;
using Fabric.Messages.Cni;

namespace Fabric.EndToEnd;

public sealed class UninstallLab() : EndToEndLab(0);

/// <summary><c>fabric-node uninstall</c> on a node where an agent has run, and what a new installation finds.</summary>
[Trait("Tier", "all")]
public sealed class UninstallTests(UninstallLab lab) : IClassFixture<UninstallLab>
{
    [SkippableFact]
    [Trait("Tier", "release")]
    public Task It_leaves_a_machine_as_the_agent_found_it_and_a_new_agent_starts_there() => lab.TestAsync(async () =>
    {
        using var node = NewNode();
        // What others have on the machine.
        node.Ovs.Vsctl("add-br", "br-other", "--", "set", "Bridge", "br-other", "datapath_type=netdev");
        node.Namespace.Run("nft", "add", "table", "inet", "other");
        node.Namespace.Run("sysctl", "-w", "net.ipv4.ip_forward=0");
        var before = Machine(node);
        for (var i = 0; i < 2; i++)
        {
            await node.StartAsync();
            using (var pod = await node.AddPodAsync())
                (await pod.DelAsync()).MustSucceed();
            LabWait.Until(() => File.Exists(Path.Combine(At(node, "conf"), "10-fabric.conflist")), "the configuration is installed");
            Assert.Equal("1", node.Namespace.Run("sysctl", "-n", "net.ipv4.ip_forward").Trim());
            Assert.Equal(0, node.Agent!.Terminate());
            var said = Uninstall(node);
            Assert.Contains("bridge br-fabric removed", said, StringComparison.Ordinal);
            Assert.Contains("net.ipv4.ip_forward restored from 1 to 0", said, StringComparison.Ordinal);
            Assert.Equal(before, Machine(node));
            Assert.False(Directory.Exists(node.Options["state-dir"]) || File.Exists(node.CniSocket));
            Assert.Empty(Directory.GetFiles(At(node, "bin")).Concat(Directory.GetFiles(At(node, "conf"))));
        }
        Assert.Equal($"{node.Options["state-dir"]} does not exist, so the installed files are unknown; set --state-dir as for the agent\n", Uninstall(node));
        // A node on which only the DaemonSet's init container has run.
        Directory.CreateDirectory(Path.Combine(node.Options["state-dir"], "runtime", "plugins"));
        Uninstall(node);
        Assert.False(Directory.Exists(node.Options["state-dir"]));
    });

    [SkippableFact]
    public Task It_refuses_while_pods_are_attached_or_an_agent_runs_and_changes_nothing() => lab.TestAsync(async () =>
    {
        using var node = NewNode();
        await node.StartAsync();
        using var pod = await node.AddPodAsync();
        Assert.Contains("held by process", Assert.Throws<LabException>(() => Uninstall(node)).Message, StringComparison.Ordinal);
        node.Agent!.Terminate();
        Assert.Contains($"pods are attached: default/{pod.ContainerId}.", Assert.Throws<LabException>(() => Uninstall(node)).Message, StringComparison.Ordinal);
        await node.StartAsync();
        pod.MustPing($"{pod.Address[..pod.Address.LastIndexOf('.')]}.1", "the pod has kept its network");

        node.Agent.Terminate();
        Assert.Contains($"--force disconnects these pods: default/{pod.ContainerId}", Uninstall(node, "--force"), StringComparison.Ordinal);
        Assert.DoesNotContain("eth0", pod.Namespace.Ip("link"), StringComparison.Ordinal);
        Assert.DoesNotContain("br-fabric", Machine(node), StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task A_pod_that_was_deleted_without_an_agent_counts_as_gone() => lab.TestAsync(async () =>
    {
        using var node = NewNode();
        await node.StartAsync();
        using var pod = await node.AddPodAsync();
        node.Agent!.Terminate();
        // Without the namespace, the binary leaves the interface.
        (await (pod.Call("DEL") with { Netns = "" }).RunWithoutAgentAsync()).MustSucceed();
        var directory = DeferredDel.DirectoryOf(node.CniSocket);
        await File.WriteAllTextAsync(Path.Combine(directory, "damaged.del"), new string('x', 100));

        Assert.Contains($"{directory} removed", Uninstall(node), StringComparison.Ordinal);
        Assert.False(Directory.Exists(directory));
        Assert.DoesNotContain("eth0", pod.Namespace.Ip("link"), StringComparison.Ordinal);
    });

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public Task It_fails_while_the_bridge_is_left_and_takes_its_options_as_the_agent_does(bool fromFile) => lab.TestAsync(async () =>
    {
        using var node = NewNode();
        await node.StartAsync();
        node.Agent!.Terminate();
        string[] command = [Shipped.Agent, "uninstall", "--cni-socket", node.CniSocket, "--admin-socket", node.Options["admin-socket"]];
        var environment = new Dictionary<string, string>
        {
            ["FABRIC_STATE_DIR"] = node.Options["state-dir"], ["FABRIC_OVS_DB"] = $"unix:{At(node, "nowhere")}/db.sock",
        };

        Assert.Equal(1, Assert.Throws<LabException>(() => node.Namespace.Run(command, environment)).ExitCode);
        Assert.True(Directory.Exists(node.Options["state-dir"]), "the state stays for the next attempt");

        environment["FABRIC_OVS_DB"] = node.Ovs.Endpoint;
        if (fromFile)
        {
            environment.Remove("FABRIC_OVS_DB");
            await File.WriteAllTextAsync(environment["FABRIC_CONFIG"] = At(node, "fabric.yaml"), $"ovs-db: {node.Ovs.Endpoint}");
        }
        Assert.Contains("bridge br-fabric removed", node.Namespace.Run(command, environment), StringComparison.Ordinal);
        Assert.False(Directory.Exists(node.Options["state-dir"]));
    });

    [SkippableTheory]
    [InlineData("flags")]
    [InlineData("flags before the command")]
    [InlineData("environment")]
    [InlineData("file")]
    public Task It_takes_every_option_of_the_agent(string source) => lab.TestAsync(async () =>
    {
        using var node = NewNode();
        node.Options["bgp-dir"] = Directory.CreateDirectory(At(node, "frr")).FullName;
        await node.StartAsync();
        node.Agent!.Terminate();
        var options = NodeOptionSpecs.All.ToDictionary(spec => spec, spec => node.Options.GetValueOrDefault(spec.Name) ?? spec.Default ?? "unused");
        string[] flags = [.. options.SelectMany(option => (string[])[option.Key.Flag, option.Value])];
        var file = At(node, "fabric.yaml");
        await File.WriteAllLinesAsync(file, options.Select(option => $"{option.Key.Name}: '{option.Value}'"));

        var said = source switch
        {
            "flags" => node.Namespace.Run([Shipped.Agent, "uninstall", .. flags]),
            "flags before the command" => node.Namespace.Run([Shipped.Agent, .. flags, "uninstall"]),
            "environment" => node.Namespace.Run([Shipped.Agent, "uninstall"], options.ToDictionary(option => option.Key.Variable, option => option.Value)),
            _ => node.Namespace.Run(Shipped.Agent, "--config", file, "uninstall"),
        };

        Assert.Contains("bridge br-fabric removed", said, StringComparison.Ordinal);
        Assert.DoesNotContain([node.Options["state-dir"], node.Options["bgp-dir"]], Directory.Exists);
    });

    private EndToEndNode NewNode()
    {
        var node = lab.NewNode();
        node.Options["install-cni-bin"] = Directory.CreateDirectory(At(node, "bin")).FullName;
        node.Options["install-cni-conf"] = Directory.CreateDirectory(At(node, "conf")).FullName;
        return node;
    }

    internal static string Uninstall(EndToEndNode node, params string[] more) => node.Namespace.Run(
    [
        Shipped.Agent, "uninstall", .. ((string[])["state-dir", "cni-socket", "admin-socket", "ovs-db"]).SelectMany(o => (string[])[$"--{o}", node.Options[o]]), .. more,
    ]);

    /// <summary>What the machine has of bridges, links, tables and settings.</summary>
    private static string Machine(EndToEndNode node) => string.Join('\n',
    [
        node.Ovs.Vsctl("list-br"), node.Namespace.Run("sh", "-c", "ip -o link | cut -d: -f2; nft list tables; sysctl -a -r 'ip_forward$|all.(rp_filter|forwarding|send_redirects)$'"),
    ]);

    private static string At(EndToEndNode node, string directory) => Path.Combine(node.Ovs.Folder, directory);
}
