using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class PackageLab() : EndToEndLab(0)
{
    protected override string? Missing => base.Missing ?? PackagedMachine.Missing
        ?? (Shipped.Package is null ? "out/fabric-node_*.deb is not there (make package builds it)" : null);
}

/// <summary>The Debian package, installed by dpkg on a machine without .NET.</summary>
[Trait("Tier", "all")]
public sealed class PackageTests(PackageLab lab) : IClassFixture<PackageLab>
{
    [SkippableFact]
    public Task Pods_keep_their_network_through_upgrade_and_removal_and_a_purge_leaves_nothing() => OnMachineAsync(async (node, machine) =>
    {
        string Files() => machine.Run("ls", "/etc", "/usr/bin", "/usr/lib", "/usr/share/man/man1", "/var/lib", "/run/fabric");
        var before = Files();
        machine.Install();
        Assert.False(machine.IsActive, "nobody has said yet which addresses the cluster has");
        Configure(node, machine);
        machine.Run("systemctl", "start", "fabric-node");
        await ReadyAsync(node);
        using var pod = await node.AddPodAsync();
        using var neighbour = await node.AddPodAsync();
        using var ping = RunningPing.Start(pod, neighbour.Address);
        var agent = machine.Run("cat", "/run/agent.pid");

        machine.Install();
        await ReadyAsync(node);
        Assert.NotEqual(agent, machine.Run("cat", "/run/agent.pid"));
        Assert.Contains(pod.ContainerId, machine.Run("fabric", "ports"), StringComparison.Ordinal);

        machine.Run("dpkg", "--remove", "fabric-node");
        Assert.False(machine.IsActive);
        var refused = Assert.Throws<LabException>(() => machine.Run("dpkg", "--purge", "fabric-node"));
        Assert.Contains($"pods are attached: default/{pod.ContainerId}", refused.Message, StringComparison.Ordinal);
        await ping.MustHaveLostNothingAsync();

        machine.Run("/var/lib/fabric-uninstall/fabric-node", "uninstall", "--force");
        machine.Run("dpkg", "--purge", "fabric-node");
        Assert.Equal(before, Files());
        Assert.DoesNotContain(EndToEndNode.BridgeName, node.Ovs.Vsctl("list-br"), StringComparison.Ordinal);
    });

    [SkippableFact]
    public Task It_brings_manual_pages_and_completion_that_know_each_command() => OnMachineAsync((_, machine) =>
    {
        machine.Install();
        Assert.Contains("fabric journal export ", Page("1/fabric-journal-export.1"), StringComparison.Ordinal);
        Assert.Contains("--cluster-cidr <CIDR[,CIDR6]|auto>", Page("8/fabric-node.8"), StringComparison.Ordinal);
        Assert.Equal("events\n", Completed("fabric", "fabric ev"));
        Assert.Equal("export\n", Completed("fabric", "/usr/bin/fabric journal ex"));
        Assert.Equal("--cluster-cidr\n", Completed("fabric-node", "fabric-node --cluster-ci"));
        Assert.StartsWith("events\t", machine.Run("kubectl_complete-fabric", "ev"), StringComparison.Ordinal);
        return Task.CompletedTask;

        string Page(string name) => machine.Run("zcat", $"/usr/share/man/man{name}.gz").Replace("\\-", "-", StringComparison.Ordinal);

        string Completed(string program, string line) => machine.Run("bash", "-c", $$"""
            . /usr/share/bash-completion/completions/{{program}}
            COMP_LINE='{{line}}' COMP_POINT={{line.Length}} COMP_WORDS=({{line}})
            COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
            _fabric
            printf '%s\n' "${COMPREPLY[@]}"
            """);
    });

    private Task OnMachineAsync(Func<EndToEndNode, PackagedMachine, Task> body) => lab.TestAsync(async () =>
    {
        using var node = lab.NewNode();
        using var machine = new PackagedMachine(node);
        try
        {
            await body(node, machine);
        }
        catch (Exception e)
        {
            throw new EndToEndException($"{e.Message}\n{machine.Log}", e);
        }
    });

    /// <summary>What differs from a node with a network card and a kernel datapath of its own.</summary>
    private static void Configure(EndToEndNode node, PackagedMachine machine) => machine.Run(
        "sh", "-c", "printf '%s\\n' \"$@\" >>/etc/fabric/fabric.yaml", "sh",
        $"node-name: {node.Lab.Name}", $"underlay-address: {node.Lab.Address}", $"datapath-type: {node.Ovs.Datapath.Type}");

    private static Task ReadyAsync(EndToEndNode node) => LabWait.UntilAsync(
        async () => File.Exists(node.CniSocket) && (await node.Call("STATUS").RunAsync()).Succeeded, "the agent is ready", TimeSpan.FromSeconds(60));
}
