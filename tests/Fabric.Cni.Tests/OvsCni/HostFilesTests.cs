using System.Text;
using System.Text.Json.Nodes;
using Fabric.Messages.Cni;

namespace Fabric.Cni.Tests;

/// <summary>The files of the host whose texts the binary gives to the agent. A folder stands for the host's <c>/etc</c>.</summary>
[Trait("Feature", "ovs-cni")]
public sealed class HostFilesTests : IDisposable
{
    private const string First = "kubernetes/cni/net.d/ovs.d/ovs.conf", Second = "cni/net.d/ovs.d/ovs.conf";

    private readonly string _etc = Directory.CreateTempSubdirectory("fab-t-etc").FullName;

    [SkippableTheory]
    [InlineData("ovs", "own.conf " + First + " " + Second, "own.conf")]
    [InlineData("ovs", First + " " + Second, First)]
    [InlineData("ovs", Second, Second)]
    [InlineData("ovs", "", null)]
    [InlineData("ovs-mirror-producer", Second, Second)]
    [InlineData("fabric-cni", First, null)]
    public async Task The_first_file_of_defaults_that_exists_counts(string type, string files, string? expected)
    {
        foreach (var file in files.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            Write(file, $$"""{"bridge": "{{file}}"}""");

        var sent = await SendAsync($$"""{"cniVersion": "1.0.0", "name": "x", "type": "{{type}}", "configuration_path": "/etc/own.conf"}""");

        var text = sent[CniProtocol.OvsCniDefaultsKey]?.GetValue<string>();
        Assert.Equal(expected, text is null ? null : JsonNode.Parse(text)!["bridge"]!.GetValue<string>());
        Assert.Equal(expected is null ? null : $"/etc/{expected}", sent[CniProtocol.OvsCniDefaultsPathKey]?.GetValue<string>());
    }

    [SkippableFact]
    public async Task The_device_plugin_s_file_is_passed_on_and_a_missing_one_is_none()
    {
        const string Info = "{\n\t\"type\": \"vdpa\", \"vdpa\": {\"path\": \"/dev/vhost-vdpa-\\u0030\"}\n}";
        Write("info.json", Info);
        const string Configuration = """{"cniVersion": "1.0.0", "name": "x", "type": "ovs", "runtimeConfig": {"CNIDeviceInfoFile": "/etc/info.json"}}""";

        Assert.Equal(Info, (await SendAsync(Configuration))[CniProtocol.DeviceInfoKey]!.GetValue<string>());

        File.Delete(Path.Combine(_etc, "info.json"));
        Assert.Null((await SendAsync(Configuration))[CniProtocol.DeviceInfoKey]);
    }

    public void Dispose() => Directory.Delete(_etc, recursive: true);

    private void Write(string file, string text)
    {
        var path = Path.Combine(_etc, file);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
    }

    /// <summary>The configuration as it reaches the agent.</summary>
    private async Task<JsonNode> SendAsync(string configuration)
    {
        Skip.If(Environment.UserName != "root" || !File.Exists("/usr/bin/unshare"), "needs root and unshare(1)");
        using var agent = new ScriptedAgent();
        var served = agent.AnswerAsync(0, "{}"u8.ToArray());
        var run = await CniBinary.RunAsync("/usr/bin/unshare",
            ["--mount", "--", "/bin/sh", "-c", "/bin/mount --bind \"$0\" /etc && exec \"$1\"", _etc, CniBinary.Path],
            CniBinary.Add(agent.SocketPath), Encoding.UTF8.GetBytes(configuration));
        Assert.Equal(new CniRun(0, "{}", ""), run);
        return JsonNode.Parse((await served).Stdin.Span)!;
    }
}
