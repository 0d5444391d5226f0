using System.Diagnostics;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The IPAM plugin dhcp, which works on a user's bridge because that carries broadcasts.</summary>
[Collection(nameof(UserBridgeLab))]
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class DhcpTests(UserBridgeLab lab)
{
    private const string Plugin = "/usr/lib/cni/dhcp";

    [SkippableFact]
    public Task A_pod_gets_its_address_from_a_dhcp_server_on_the_bridge() => lab.TestAsync(async () =>
    {
        Skip.If(!File.Exists(Plugin), "the reference plugin dhcp is not installed");
        var folder = Directory.CreateTempSubdirectory("fab-t-dhcp").FullName;
        var socket = Path.Combine(folder, "dhcp.sock");
        using var server = await lab.AddPodAsync("\"bridge\": \"br1\", \"vlan\": 300");
        server.SetAddress("192.0.2.1/24");
        File.WriteAllText(Path.Combine(folder, "leases"), "");
        File.WriteAllText(Path.Combine(folder, "udhcpd.conf"), $"""
            start 192.0.2.50
            end 192.0.2.59
            interface net1
            lease_file {folder}/leases
            pidfile {folder}/pid
            option subnet 255.255.255.0
            option router 192.0.2.1

            """);
        using var daemon = Process.Start(new ProcessStartInfo(Plugin, ["daemon", "-socketpath", socket]))!;
        using var udhcpd = Process.Start(new ProcessStartInfo(
            "nsenter", [$"--net={server.Namespace.NetnsPath}", "--", "busybox", "udhcpd", "-f", $"{folder}/udhcpd.conf"]))!;
        try
        {
            await LabWait.UntilAsync(() => Task.FromResult(File.Exists(socket)), "the plugin's daemon listens");
            using var pod = await lab.AddPodAsync($$"""
                "bridge": "br1", "vlan": 300, "ipam": { "type": "dhcp", "daemonSocketPath": "{{socket}}" }
                """);

            var address = pod.Added!.Json["ips"]![0]!["address"]!.GetValue<string>();
            Assert.StartsWith("192.0.2.5", address, StringComparison.Ordinal);
            Assert.Contains(address, pod.Namespace.Ip("address", "show", "net1"), StringComparison.Ordinal);
            pod.Pod.MustPing("192.0.2.1");
            Assert.Equal(pod.Added.Stdout, (await pod.Call("ADD").RunAsync()).MustSucceed().Stdout);
            Assert.Contains(address, (await FabricTool.RunAsync(lab.First, "ports")).Stdout, StringComparison.Ordinal);
            (await pod.DelAsync()).MustSucceed();

            udhcpd.Kill();
            await udhcpd.WaitForExitAsync();
            using var late = lab.NewPod($$"""
                "bridge": "br1", "vlan": 300, "ipam": { "type": "dhcp", "daemonSocketPath": "{{folder}}/none" }
                """);
            Assert.False((await late.Call("ADD").RunAsync()).Succeeded);
            Assert.Throws<LabException>(() => late.Namespace.Ip("link", "show", "net1"));
        }
        finally
        {
            foreach (var process in new[] { daemon, udhcpd })
            {
                if (!process.HasExited)
                    process.Kill();
            }
            Directory.Delete(folder, recursive: true);
        }
    });
}
