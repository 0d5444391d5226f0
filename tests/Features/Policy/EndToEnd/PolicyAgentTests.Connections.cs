using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>What becomes of isolated pods' connections when Open vSwitch restarts, or the bridge takes over their Service.</summary>
public sealed partial class PolicyAgentTests
{
    /// <summary>Linux gives clients such ports, and gRPC its servers.</summary>
    private const int HighPort = 50051;

    [SkippableFact]
    public Task A_restart_of_ovs_vswitchd_lets_no_forbidden_packet_through_and_an_allowed_connection_goes_on() => lab.TestAsync(async () =>
    {
        lab.PutPolicy(Web);
        try
        {
            using var db = new PolicyPodProbe("db", await lab.AttachAsync(lab.First, "db-f", "db"));
            using var web = new PolicyPodProbe("web", await lab.AttachAsync(lab.Second, "web-f", "web"));
            using var other = await lab.AttachAsync(lab.Second, "other-f", "other");
            using var here = await lab.AttachAsync(lab.First, "other-g", "other");
            await LabWait.UntilAsync(() => Task.FromResult(web.Pod.Pings(db.Pod.Address) && !other.Pings(db.Pod.Address)), "the policy is applied", Long);
            db.Serve(HighPort);
            web.Serve(HighPort);
            using var connection = await web.ConnectAsync(db, 80);
            using var high = await web.ConnectAsync(db, HighPort);
            // Here the isolated pod is the client.
            using var back = await db.ConnectAsync(web, HighPort);
            using var far = new ForbiddenPing(other, db.Pod.Address);
            using var near = new ForbiddenPing(here, db.Pod.Address);
            lab.First.Ovs.StopVswitchd();
            lab.First.Ovs.StartVswitchd();
            await GoesOnAsync();
            // Without the agent, Open vSwitch is up for a while and has no flows.
            Assert.Equal(0, lab.First.Agent!.Terminate());
            lab.First.Ovs.KillVswitchd();
            lab.First.Ovs.StartVswitchd();
            await lab.First.StartAsync();
            await GoesOnAsync();
            await far.MustHaveGotNothingAsync();
            await near.MustHaveGotNothingAsync();

            // A byte that is lost would be sent again only seconds later.
            async Task GoesOnAsync()
            {
                await LabWait.UntilAsync(() => Task.FromResult(web.Pod.Pings(db.Pod.Address)), "the flows are back", Long);
                foreach (var open in new[] { connection, high, back })
                    Assert.True(await PolicyPodProbe.EchoesAsync(open, Long));
            }
        }
        finally
        {
            await lab.DeletePolicyAsync();
        }
    });

    [SkippableFact]
    public Task A_connection_that_kube_proxy_translates_goes_on_while_the_rules_allow_its_server() => lab.TestAsync(async () =>
    {
        Skip.If(LabKubeProxy.Missing(KubeProxyMode.Nftables) is not null, LabKubeProxy.Missing(KubeProxyMode.Nftables));
        const string ClusterIp = "10.96.0.78";
        var server = lab.Second.Lab.Address;
        using var deadline = new CancellationTokenSource(Long);
        using var proxy = new LabKubeProxy(lab.First.Lab, KubeProxyMode.Nftables);
        proxy.Program([new KubeProxyService("default/earlier:sql", ClusterIp, 443, new KubeProxyEndpoint($"{server}", 5432, lab.Second.Lab.Name))]);
        using var listener = LabTraffic.Open(lab.Second.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        listener.Bind(new IPEndPoint(server, 5432));
        listener.Listen();
        using var client = await lab.AttachAsync(lab.First, "client-h", "client");
        // The bridge does not know the Service yet, as before an upgrade.
        using var socket = LabTraffic.Open(client.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        await socket.ConnectAsync(IPAddress.Parse(ClusterIp), 443, deadline.Token);
        using var accepted = await listener.AcceptAsync(deadline.Token);
        lab.PutService("earlier", ClusterIp, server);
        await lab.First.CrashAndRestartAsync();
        try
        {
            lab.PutEgressPolicy($"{server}/32");
            await LabWait.UntilAsync(() => Task.FromResult(!client.Pings($"{lab.First.Lab.Address}")), "the pod is isolated", Long);
            Assert.True(await ArrivesAsync(socket, accepted, Long) && await ArrivesAsync(accepted, socket, Long));

            lab.PutEgressPolicy("10.96.0.0/12");
            await LabWait.UntilAsync(async () => !await ArrivesAsync(socket, accepted, TimeSpan.FromSeconds(2)), "the connection is cut", Long);
        }
        finally
        {
            await lab.DeletePolicyAsync();
        }

        static async Task<bool> ArrivesAsync(Socket from, Socket to, TimeSpan within)
        {
            await from.SendAsync(new byte[1]);
            return to.Poll(within, SelectMode.SelectRead) && await to.ReceiveAsync(new byte[1]) == 1;
        }
    });
}
