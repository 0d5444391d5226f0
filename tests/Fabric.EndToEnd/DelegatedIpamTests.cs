using System.Text.Json.Nodes;

namespace Fabric.EndToEnd;

/// <summary>Addresses from the reference plugin host-local, which the binary runs on the host.</summary>
[Collection(nameof(CniLab))]
[Trait("Feature", "cni")]
public sealed class DelegatedIpamTests(CniLab lab)
{
    /// <summary>The newest that the packaged plugin speaks.</summary>
    private const string Version = "1.0.0";

    [SkippableFact]
    public Task Add_check_and_del_are_forwarded_to_the_plugin() => TestAsync(async (leases, extra) =>
    {
        using var pod = lab.First.NewPod();
        var added = (await (pod.Call("ADD") with { CniVersion = Version, Extra = extra }).RunAsync()).MustSucceed();
        Assert.Equal("10.244.0.200", added.Address);
        Assert.Equal("10.244.0.1", added.Json["ips"]![0]!["gateway"]!.GetValue<string>());
        Assert.Contains("10.244.0.200/24", pod.Namespace.Ip("address", "show", "eth0"), StringComparison.Ordinal);
        Assert.Contains("default via 10.244.0.1", pod.Namespace.Ip("route"), StringComparison.Ordinal);
        Assert.Equal(["10.244.0.200"], leases());
        pod.MustPing("10.244.0.1");
        (await (pod.Call("CHECK") with { CniVersion = Version, Extra = extra, PrevResult = added.Json }).RunAsync()).MustSucceed();
        (await (pod.Call("DEL") with { CniVersion = Version, Extra = extra }).RunAsync()).MustSucceed();
        Assert.Empty(leases());
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task Check_fails_with_the_plugin() => TestAsync(async (leases, extra) =>
    {
        using var pod = lab.First.NewPod();
        var added = (await (pod.Call("ADD") with { CniVersion = Version, Extra = extra }).RunAsync()).MustSucceed();
        (await pod.Call("DEL").RunAsync()).MustSucceed();
        // Without ipam in its configuration that DEL left the lease, and a second one still gives it back.
        Assert.NotEmpty(leases());
        (await (pod.Call("CHECK") with { CniVersion = Version, Extra = extra, PrevResult = added.Json }).RunAsync()).MustFail(3);
        (await (pod.Call("DEL") with { CniVersion = Version, Extra = extra }).RunAsync()).MustSucceed();
        Assert.Empty(leases());
    });

    [SkippableFact]
    public Task Gateway_dns_and_log_of_the_plugin_are_kept_also_without_a_default_route() => TestAsync(async (_, extra) =>
    {
        var folder = Directory.CreateTempSubdirectory("fab-t-plugin").FullName;
        try
        {
            File.WriteAllText(Path.Combine(folder, "resolv.conf"), "nameserver 192.0.2.53\nsearch example.net\n");
            var wrapper = Path.Combine(folder, "talkative");
            File.WriteAllText(wrapper, "#!/bin/sh\necho \"$CNI_COMMAND is served\" >&2\nexec /usr/lib/cni/host-local\n");
            File.SetUnixFileMode(wrapper, UnixFileMode.UserRead | UnixFileMode.UserExecute);
            var configuration = JsonNode.Parse(extra)!;
            configuration["ipam"]!["type"] = "talkative";
            configuration["ipam"]!["resolvConf"] = Path.Combine(folder, "resolv.conf");
            configuration["ipam"]!["routes"] = new JsonArray();
            using var pod = lab.First.NewPod();
            var call = pod.Call("ADD") with { CniVersion = Version, Extra = configuration.ToJsonString(), Path = folder };

            var added = (await call.RunAsync()).MustSucceed();

            Assert.Null(added.Json["routes"]);
            Assert.Equal("10.244.0.1", added.Json["ips"]![0]!["gateway"]!.GetValue<string>());
            Assert.Equal("""{"nameservers":["192.0.2.53"],"search":["example.net"]}""", added.Json["dns"]!.ToJsonString());
            Assert.Equal("ADD is served\n", added.Stderr);
            Assert.Equal(added.Stdout, (await call.RunAsync()).MustSucceed().Stdout);
            Assert.Equal("DEL is served\n", (await (call with { Command = "DEL" }).RunAsync()).MustSucceed().Stderr);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    });

    [SkippableFact]
    public Task The_lease_is_undone_if_the_rest_fails() => TestAsync(async (leases, extra) =>
    {
        using var pod = lab.First.NewPod();
        pod.Namespace.Ip("link", "add", "eth0", "type", "bridge");
        (await (pod.Call("ADD") with { CniVersion = Version, Extra = extra }).RunAsync()).MustFail(104);
        Assert.Empty(leases());
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task The_plugins_own_refusal_reaches_the_runtime() => TestAsync(async (leases, extra) =>
    {
        var full = extra.Replace("\"rangeStart\"", "\"rangeEnd\":\"10.244.0.200\",\"rangeStart\"", StringComparison.Ordinal);
        using var first = lab.First.NewPod();
        using var second = lab.First.NewPod();
        (await (first.Call("ADD") with { CniVersion = Version, Extra = full }).RunAsync()).MustSucceed();
        var refused = await (second.Call("ADD") with { CniVersion = Version, Extra = full }).RunAsync();
        Assert.False(refused.Succeeded);
        Assert.Contains("host-local", refused.Message, StringComparison.Ordinal);
        Assert.Contains("correlation ", refused.Details, StringComparison.Ordinal);
        Assert.Equal(["10.244.0.200"], leases());
        (await (first.Call("DEL") with { CniVersion = Version, Extra = full }).RunAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task An_address_that_another_pod_has_is_refused_by_its_holders_name() => lab.TestAsync(async () =>
    {
        using var first = await lab.First.AddPodAsync();
        using var second = lab.First.NewPod();
        using var third = lab.First.NewPod();

        var taken = (await (second.Call("ADD") with { CniVersion = Version, Extra = Static($"{first.Address}/24") }).RunAsync()).MustFail(109);
        Assert.Contains($"{first.Address} is held by {first.ContainerId}/eth0", taken.Message, StringComparison.Ordinal);

        // And neither the plugin nor Fabric gives anybody what a plugin has given before.
        (await (second.Call("ADD") with { CniVersion = Version, Extra = Static("10.244.0.77/24") }).RunAsync()).MustSucceed();
        Assert.Contains($"held by {second.ContainerId}/eth0",
            (await (third.Call("ADD") with { CniVersion = Version, Extra = Static("10.244.0.77/24") }).RunAsync()).MustFail(109).Message,
            StringComparison.Ordinal);
        Assert.Contains($"held by {second.ContainerId}/eth0",
            (await (third.Call("ADD") with { Args = "IP=10.244.0.77" }).RunAsync()).MustFail(109).Message, StringComparison.Ordinal);
        first.MustPing("10.244.0.77");
        (await (second.Call("DEL") with { CniVersion = Version, Extra = Static("10.244.0.77/24") }).RunAsync()).MustSucceed();
        (await (third.Call("ADD") with { CniVersion = Version, Extra = Static("10.244.0.77/24") }).RunAsync()).MustSucceed();
        first.MustPing("10.244.0.77");
        (await third.DelAsync()).MustSucceed();
    });

    [SkippableTheory]
    [InlineData("""{"type": "static", "addresses": [{"address": "192.168.5.10/24"}]}""", 109, "this node's pod CIDR is 10.244.0.0/24")]
    [InlineData("""{"type": "static", "addresses": [{"address": "10.244.0.80/24"}, {"address": "10.244.1.80/24"}]}""", 109, "10.244.1.80")]
    [InlineData("""{"type": "static", "addresses": [{"address": "2001:db8::5/64"}]}""", 109, "this node has no IPv6 pod CIDR")]
    [InlineData("""{"type": "static", "addresses": [{"address": "10.244.0.1/24"}]}""", 109, "10.244.0.1 is reserved")]
    [InlineData("""{"type": "dhcp"}""", 2, "no DHCP server can answer")]
    public Task What_the_fabric_does_not_carry_is_refused(string ipam, int code, string why) => lab.TestAsync(async () =>
    {
        using var pod = lab.First.NewPod();
        var refused = (await (pod.Call("ADD") with { CniVersion = Version, Extra = $"{{\"ipam\": {ipam}}}" }).RunAsync()).MustFail(code);
        Assert.Contains(why, refused.Message, StringComparison.Ordinal);
        await Leaks.MustBeExactlyAsync(lab.First);
    });

    [SkippableFact]
    public Task Offers_of_reserved_addresses_and_of_those_that_pods_have_are_passed_over() => TestAsync(async (leases, extra) =>
    {
        using var first = lab.First.NewPod();
        (await (first.Call("ADD") with { Args = "IP=10.244.0.3" }).RunAsync()).MustSucceed();
        using var pod = lab.First.NewPod();
        // host-local begins with the second address of a range that names no other.
        var plain = extra.Replace("\"rangeStart\":\"10.244.0.200\",", "", StringComparison.Ordinal);
        var added = (await (pod.Call("ADD") with { CniVersion = Version, Extra = plain }).RunAsync()).MustSucceed();
        Assert.Equal("10.244.0.4", added.Address);
        Assert.Equal(["10.244.0.4"], leases());
        (await (pod.Call("DEL") with { CniVersion = Version, Extra = plain }).RunAsync()).MustSucceed();
        (await first.DelAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task A_del_without_the_agent_gives_the_lease_back_and_the_address_is_free_once_it_is_there_again() => TestAsync(async (leases, extra) =>
    {
        using var pod = lab.First.NewPod();
        var add = pod.Call("ADD") with { CniVersion = Version, Extra = extra };
        var address = (await add.RunAsync()).MustSucceed().Address;
        lab.First.Agent!.Kill();
        (await (add with { Command = "DEL" }).RunWithoutAgentAsync()).MustSucceed();
        Assert.Empty(leases());
        pod.Dispose();

        await lab.First.StartAsync();
        using var next = lab.First.NewPod();
        (await (next.Call("ADD") with { CniVersion = Version, Extra = Static($"{address}/24") }).RunAsync()).MustSucceed();
        (await next.DelAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task A_retry_while_the_first_attempt_runs_joins_it_and_its_lease() => TestAsync(async (leases, extra) =>
    {
        using var pod = lab.First.NewPod();
        var answers = await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => (pod.Call("ADD") with { CniVersion = Version, Extra = extra }).RunAsync()));
        Assert.All(answers, a => a.MustSucceed());
        Assert.Single(answers.Select(a => a.Stdout).Distinct());
        Assert.Equal([answers[0].Address], leases());
        (await (pod.Call("DEL") with { CniVersion = Version, Extra = extra }).RunAsync()).MustSucceed();
        Assert.Empty(leases());
    });

    [SkippableFact]
    public Task A_del_while_the_plugin_runs_leaves_no_lease() => TestAsync(async (leases, extra) =>
    {
        for (var round = 0; round < 10; round++)
        {
            using var pod = lab.First.NewPod();
            using var add = (pod.Call("ADD") with { CniVersion = Version, Extra = extra }).Start();
            Moments.Pass(TimeSpan.FromMilliseconds(round * 3));
            (await (pod.Call("DEL") with { CniVersion = Version, Extra = extra }).RunAsync()).MustSucceed();
            if ((await CniCall.ReadAsync(add)).Succeeded)
                (await (pod.Call("DEL") with { CniVersion = Version, Extra = extra }).RunAsync()).MustSucceed();
            Assert.Empty(leases());
            await Leaks.MustBeExactlyAsync(lab.First);
        }
    });

    /// <param name="body">Gets a reader of the plugin's leases and the configuration that asks for it.</param>
    private Task TestAsync(Func<Func<string[]>, string, Task> body) => lab.TestAsync(async () =>
    {
        Skip.If(!File.Exists("/usr/lib/cni/host-local"), "the reference plugin host-local is not installed");
        var folder = Directory.CreateTempSubdirectory("fab-t-ipam").FullName;
        try
        {
            var extra = new JsonObject
            {
                ["ipam"] = new JsonObject
                {
                    ["type"] = "host-local",
                    ["dataDir"] = folder,
                    ["ranges"] = new JsonArray(new JsonArray(
                        new JsonObject { ["subnet"] = "10.244.0.0/24", ["rangeStart"] = "10.244.0.200", ["gateway"] = "10.244.0.1" })),
                    ["routes"] = new JsonArray(new JsonObject { ["dst"] = "0.0.0.0/0" }),
                },
            };
            await body(() => Leases(folder), extra.ToJsonString());
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    });

    private static string Static(string address) => $$"""{"ipam": {"type": "static", "addresses": [{"address": "{{address}}"}] } }""";

    private static string[] Leases(string folder) =>
    [
        .. Directory.GetFiles(folder, "*", SearchOption.AllDirectories).Select(Path.GetFileName).OfType<string>()
            .Where(f => f.StartsWith("10.", StringComparison.Ordinal)),
    ];
}
