using System.Globalization;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Entities;
using Fabric.History.Tests;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Cli.Tests;

/// <summary>What operators see of Services; two journals and no agent.</summary>
[Trait("Feature", "services")]
public sealed class ServiceTests : IAsyncLifetime
{
    private static readonly ServiceFrontend Web = new(1, "shop", "web", "http", PortRange.Tcp, 80,
        [ServiceAddress.Parse("10.96.0.10"), ServiceAddress.Parse("loadbalancer 192.0.2.8")], 30080,
        [.. Enumerable.Range(1, 5).Select(i => ServiceEndpoint.Parse(i == 1 ? "10.244.1.1:8080 local" : $"10.244.2.{i}:8080"))]);

    private static readonly ServiceFrontend Empty = new(2, "default", "empty", "", PortRange.Udp, 53, [ServiceAddress.Parse("fd00:96::a")], 0, []);

    private readonly WrittenClock _clock = new();
    private WrittenNode _node = null!;
    private long _last;

    public async Task InitializeAsync()
    {
        _node = await WrittenNode.MakeAsync(1, _clock);
        await HappenAsync(new ServicesChanged("the cluster's Services have been read", [Web, Empty], [], []) { Scope = ServiceScope.Pods, HasSynced = true });
        await _node.AttachAsync("shop/web-0");
    }

    public async Task DisposeAsync() => await _node.DisposeAsync();

    [Fact]
    public async Task Services_are_shown_with_their_endpoints()
    {
        var all = await AskAsync("services");
        Assert.Equal((0, ""), (all.ExitCode, all.Stderr));
        Assert.StartsWith(
            """
            SERVICE        PORT    ADDRESSES              NODE PORT  ENDPOINTS
            default/empty  udp/53  fd00:96::a             -          none: refused
            shop/web:http  tcp/80  10.96.0.10, 192.0.2.8  30080      10.244.1.1:8080 (here), 10.244.2.2:8080, 10.244.2.3:8080 and 2 more

            """, all.Stdout, StringComparison.Ordinal);
        var one = await AskAsync("services", "192.0.2.8");
        Assert.Contains("10.244.2.4:8080, 10.244.2.5:8080\n", one.Stdout, StringComparison.Ordinal);
        Assert.DoesNotContain("default/empty", one.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_is_wrong_with_a_Service_is_shown_also_to_who_asks_by_an_address()
    {
        var all = Answer(await AskAsync("services", "-o", "json"));
        all = all with { Faults = [new ServiceFaultEntry("default/empty", "not this"), new ServiceFaultEntry("shop/web", "spec.ports[1].port is 0")] };
        var written = new StringWriter();
        ServiceView.Write(ServiceView.Select(all, new NameSelection("10.96.0.10", EndpointName.Parse("10.96.0.10", ""))),
            "10.96.0.10", verbose: false, new TextOutput(written));
        Assert.StartsWith("NOT SERVED: Service shop/web, spec.ports[1].port is 0\nSERVICE ", written.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_past_has_the_endpoints_of_its_time()
    {
        var whole = _node.State.Ordering;
        await HappenAsync(new ServicesChanged("Service shop/web is gone", [], [1], []));
        await _node.AttachAsync("shop/web-1");

        Assert.Empty(Answer(await AskAsync("services", "shop/web", "-o", "json")).Frontends);
        var before = Assert.Single(Answer(await AskAsync("services", "shop/web", "-o", "json", "--at", $"#{whole}")).Frontends);
        Assert.Equal((1u, "tcp/80", 5), (before.Id, before.Port.ToString(), before.Endpoints.Length));
    }

    [Fact]
    public async Task A_packet_to_a_Service_is_traced_to_its_endpoint()
    {
        await _node.AttachAsync("shop/client");
        var server = _node.State.Ports.Values.Single(p => p.Request!.Pod!.Name == "web-0").Addresses.Single().Address;
        await HappenAsync(new ServicesChanged("EndpointSlice shop/web changed", [Web with { Endpoints = [new ServiceEndpoint(server, 8080)] }], [], []));

        var run = await AskAsync("trace", "shop/client", "shop/web");
        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Assert.EndsWith("Service shop/web:http at 10.96.0.10 port 80 has 1 endpoint\n✓ delivered to pod shop/web-0 on node-a, and answered\n", run.Stdout,
            StringComparison.Ordinal);

        // The node's own address, at which the Service has a node port.
        await HappenAsync(new ServicesChanged("--services is all", [Web with { NodePort = 30080, Endpoints = [new ServiceEndpoint(server, 8080)] }], [], [])
        {
            Scope = ServiceScope.All,
        });
        var own = LocalNodeAddresses.Of(_node.State.Bridge.Configured).First(a => !a.IsV6).ToString();
        Assert.EndsWith($"Service shop/web:http at {own} port 30080 has 1 endpoint\n✓ delivered to pod shop/web-0 on node-a, and answered\n",
            (await AskAsync("trace", "shop/client", own, "--port", "30080")).Stdout, StringComparison.Ordinal);

        var refused = await AskAsync("explain", "drop", "shop/client", "default/empty");
        Assert.Contains("has no endpoint\n✗ the connection is refused, because the Service has no endpoint\n", refused.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "release")]
    public async Task Why_a_Service_is_not_reached_is_told_from_its_endpoints()
    {
        var (since, server) = await ServeAsync();
        await HappenAsync(new ServicesChanged("EndpointSlice shop/other changed", [], [], [new EndpointsChanged(2, [new ServiceEndpoint(server, 53)], [])]));
        await HappenAsync(new ServicesChanged("EndpointSlice shop/web-5xq2r serves nothing", [], [],
            [new EndpointsChanged(1, [], [new ServiceEndpoint(server, 8080)])]));
        await _node.AttachAsync("shop/web-1");

        // By its name, in the client's own namespace by the first part of it, and by its address.
        foreach (var name in (string[])["shop/web", "web", "10.96.0.10"])
        {
            var run = await AskAsync("why", "shop/client", name, "--port", "80", "--since", since, "--verbose");
            Assert.Equal((1, ""), (run.ExitCode, run.Stderr));
            Golden.Check("why a Service", run.Stdout.Replace(" at 10.96.0.10 (", " (", StringComparison.Ordinal));
        }
    }

    [Fact]
    [Trait("Tier", "release")]
    public async Task Source_ranges_and_the_external_policy_decide_for_a_client_outside()
    {
        var (since, server) = await ServeAsync();
        var web = Web with
        {
            Endpoints = [new ServiceEndpoint(server, 8080, EndpointUse.Cluster | EndpointUse.Local)], SourceRanges = [Cidr.Parse("198.51.100.0/24")],
        };
        await HappenAsync(new ServicesChanged("Service shop/web changed", [web], [], []) { Scope = ServiceScope.All });

        await ExpectAsync("198.51.100.7", "delivered to pod shop/web-0 on node-a, and answered", "is allowed to reach");
        await ExpectAsync("203.0.113.7", "dropped on node-a: 203.0.113.7 is in none of the Service's loadBalancerSourceRanges", "loadBalancerSourceRanges");
        await ExpectAsync("shop/client", "is in none of the Service's loadBalancerSourceRanges", "loadBalancerSourceRanges");

        web = web with { ExternalPolicy = TrafficPolicy.Local, Endpoints = Web.Endpoints[1..] };
        await HappenAsync(new ServicesChanged("Service shop/web changed", [web], [], []));
        // No record shows at which node the client arrives.
        await ExpectAsync("198.51.100.7", "dropped on node-a: the Service's traffic policy is Local, and its endpoints are on other nodes", "It is not known whether");

        async Task ExpectAsync(string client, string verdict, string diagnosis)
        {
            string[] packet = [client, "192.0.2.8", "--port", "80"];
            var (trace, why) = (await AskAsync(["trace", .. packet]), await AskAsync(["why", "--since", since, .. packet]));
            Assert.EndsWith($"{verdict}\n", trace.Stdout, StringComparison.Ordinal);
            Assert.Contains(diagnosis, why.Stdout, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_Service_of_the_other_family_is_the_reason_also_for_a_young_client()
    {
        var since = Now;
        await _node.AttachAsync("shop/client");

        var run = await AskAsync("why", "shop/client", "default/empty", "--since", since, "--verbose");

        Assert.DoesNotContain("not attached", run.Stdout, StringComparison.Ordinal);
        Assert.Contains("they have no addresses of the same IP family", run.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Two_moments_differ_by_Services_and_endpoints()
    {
        var (since, server) = await ServeAsync();
        await HappenAsync(new ServicesChanged("EndpointSlice shop/web-5xq2r changed", [], [],
            [new EndpointsChanged(1, [ServiceEndpoint.Parse("10.244.2.7:8080")], [new ServiceEndpoint(server, 8080)])]));
        await HappenAsync(new ServicesChanged("Service default/empty is gone", [], [2], []));

        var run = await AskAsync("diff", since);
        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        Golden.Check("diff of Services", run.Stdout);
    }

    [Fact]
    public async Task The_changes_of_Services_are_events()
    {
        await HappenAsync(new ServicesChanged("Service default/empty is gone", [], [2], []));

        foreach (var which in (string[][])[["--kind", "services"], ["--kind", "services-changed"], ["--entity", "services/node-a"]])
        {
            var run = await AskAsync(["events", .. which]);
            Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
            Assert.Equal(["the cluster's Services have been read", "Service default/empty is gone"],
                run.Stdout.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line[(line.IndexOf("node-a", StringComparison.Ordinal) + 6)..].Trim()));
        }
        Assert.DoesNotContain("Service", (await AskAsync("events")).Stdout, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Tier", "all")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_bundle_answers_questions_about_Services(bool isPart)
    {
        var beginning = Now;
        var (since, server) = await ServeAsync();
        await HappenAsync(new ServicesChanged("EndpointSlice shop/web-5xq2r changed", [], [],
            [new EndpointsChanged(1, [], [new ServiceEndpoint(server, 8080)])]));
        await _node.AttachAsync("shop/web-1");
        var folder = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            var (bundle, there) = (Path.Combine(folder.FullName, "bundle"), Path.Combine(folder.FullName, "there"));
            Assert.Equal((0, ""), await EndAsync(["journal", "export", bundle, .. isPart ? (string[])["--since", beginning] : []]));
            Assert.Equal(0, (await CliBinary.RunAsync("/nonexistent.sock", "journal", "import", bundle, there)).ExitCode);

            foreach (var question in (string[][])[["services"], ["services", "--at", since], ["why", "shop/client", "web", "--port", "80", "--since", since]])
            {
                var here = await AskAsync(question);
                var run = await CliBinary.RunAsync("/nonexistent.sock", [.. question, "--journal", Path.Combine(there, "journal.db")]);
                Assert.Equal((here.ExitCode, ""), (run.ExitCode, run.Stderr));
                Assert.Equal(WithoutRange(here.Stdout), WithoutRange(run.Stdout));
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }

        // A part's journal begins later.
        static string WithoutRange(string answer) => answer.Split("; the journal reaches")[0];
    }

    [Fact]
    [Trait("Tier", "release")]
    public async Task A_bundle_of_a_time_in_which_no_Service_changed_has_the_Services()
    {
        await ServeAsync();
        await _node.AttachAsync("shop/earlier");
        var since = Now;
        await _node.AttachAsync("shop/later");
        var folder = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            var (bundle, journal) = (Path.Combine(folder.FullName, "bundle"), Path.Combine(folder.FullName, "journal.db"));
            Assert.Equal((0, ""), await EndAsync(["journal", "export", bundle, "--since", since]));
            Assert.Equal(0, (await CliBinary.RunAsync("/nonexistent.sock", "journal", "import", bundle, folder.FullName)).ExitCode);

            foreach (var question in (string[][])[["services"], ["why", "shop/client", "web", "--port", "80"]])
            {
                var run = await CliBinary.RunAsync("/nonexistent.sock", [.. question, "--journal", journal]);
                Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
                Assert.Contains("shop/web", run.Stdout, StringComparison.Ordinal);
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Lets a client and the only endpoint of shop/web exist.</summary>
    private async Task<(string Since, IpAddress Server)> ServeAsync()
    {
        await _node.AttachAsync("shop/client");
        var server = _node.State.Ports.Values.Single(p => p.Request!.Pod!.Name == "web-0").Addresses.Single().Address;
        await HappenAsync(new ServicesChanged("EndpointSlice shop/web-5xq2r changed", [Web with { Endpoints = [new ServiceEndpoint(server, 8080)] }], [], []));
        return (Now, server);
    }

    private string Now => _clock.Now.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    private async Task<(int ExitCode, string Stderr)> EndAsync(string[] arguments) =>
        await AskAsync(arguments) is var run ? (run.ExitCode, run.Stderr) : default;

    private Task<CliRun> AskAsync(params string[] arguments) => CliBinary.RunAsync("/nonexistent.sock", [.. arguments, "--journal", _node.Path]);

    private static ServicesResult Answer(CliRun run) => JsonSerializer.Deserialize(run.Stdout, ServiceResultJson.Default.ServicesResult)!;

    private Task HappenAsync(ServicesChanged change) => WrittenFeatureJournal.AppendAsync(ServiceHistory.Instance, _node, ++_last, _clock.Next(), change);
}
