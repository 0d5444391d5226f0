using System.Buffers.Binary;
using Fabric.Messages.Cni;

namespace Fabric.Cni.Tests;

/// <summary>What the binary does alone, and what it asks of the machine it runs on.</summary>
public sealed class StandaloneTests
{
    private const string Supported = """ "supportedVersions":["0.1.0","0.2.0","0.3.0","0.3.1","0.4.0","1.0.0","1.1.0"]} """;

    [Theory]
    [InlineData("""{"cniVersion":"0.3.1"}""", "0.3.1")]
    [InlineData("""{"cniVersion":"1.1.0","name":"x"}""", "1.1.0")]
    [InlineData("""{"cniVersion":"0.2.0"}""", "0.2.0")]
    [InlineData("", "1.1.0")]
    public async Task Version_is_answered_without_an_agent(string stdin, string version)
    {
        var environment = new Dictionary<string, string> { ["CNI_COMMAND"] = "VERSION" };
        var run = await CniBinary.RunAsync(environment, stdin);
        Assert.Equal(new CniRun(0, $"{{\"cniVersion\":\"{version}\",{Supported.Trim()}\n", ""), run);
    }

    [Fact]
    public async Task Version_with_undecodable_input_is_error_6()
    {
        var environment = new Dictionary<string, string> { ["CNI_COMMAND"] = "VERSION" };
        var run = await CniBinary.RunAsync(environment, """{"cniVersion":"0.4.0" """);
        Assert.Equal(
            new CniRun(1, """{"cniVersion":"1.1.0","code":6,"msg":"VERSION: stdin is not a JSON object: error at line 1, column 23"}""" + "\n", ""), run);
    }

    [SkippableFact]
    public async Task On_a_terminal_without_a_command_it_says_what_it_is()
    {
        Skip.IfNot(File.Exists("/usr/bin/script"), "no script(1) to make a terminal");
        var run = await CniBinary.RunAsync(
            "/usr/bin/script", ["-qec", CniBinary.Path, "/dev/null"],
            new Dictionary<string, string> { ["SHELL"] = "/bin/sh", ["PATH"] = "/usr/bin:/bin" }, []);
        Assert.Equal(0, run.ExitCode);
        Assert.StartsWith("CNI fabric plugin v", run.Stdout, StringComparison.Ordinal);
        Assert.Contains("CNI protocol versions supported: 0.1.0, 0.2.0, 0.3.0, 0.3.1, 0.4.0, 1.0.0, 1.1.0", run.Stdout, StringComparison.Ordinal);
    }

    [Fact]
    public void The_binary_is_static()
    {
        // ELF-64: e_phoff at 32, e_phentsize at 54, e_phnum at 56; PT_DYNAMIC is 2, PT_INTERP 3 (elf(5)).
        var elf = File.ReadAllBytes(CniBinary.Path);
        Assert.Equal([0x7F, (byte)'E', (byte)'L', (byte)'F'], elf[..4]);
        var offset = (int)BinaryPrimitives.ReadUInt64LittleEndian(elf.AsSpan(32));
        var size = BinaryPrimitives.ReadUInt16LittleEndian(elf.AsSpan(54));
        var count = BinaryPrimitives.ReadUInt16LittleEndian(elf.AsSpan(56));
        for (var i = 0; i < count; i++)
            Assert.DoesNotContain(BinaryPrimitives.ReadUInt32LittleEndian(elf.AsSpan(offset + i * size)), new uint[] { 2, 3 });
    }

    [SkippableFact]
    public async Task It_runs_in_an_empty_root_directory()
    {
        Skip.IfNot(Environment.IsPrivilegedProcess, "chroot needs root");
        using var agent = new ScriptedAgent();
        File.Copy(CniBinary.Path, Path.Combine(agent.Directory, "fabric-cni"));
        var served = agent.AnswerAsync(0, "from the agent"u8.ToArray());
        var environment = new Dictionary<string, string>
        {
            ["CNI_COMMAND"] = "STATUS",
            ["FABRIC_CNI_SOCKET"] = "/cni.sock",
        };
        var run = await CniBinary.RunAsync("/usr/sbin/chroot", [agent.Directory, "/fabric-cni"], environment, "{}"u8.ToArray());
        Assert.Equal(new CniRun(0, "from the agent", ""), run);
        Assert.Equal("STATUS", (await served).Command);
    }

    [SkippableFact]
    public async Task Its_start_does_not_read_the_list_of_mounts()
    {
        Skip.IfNot(Environment.IsPrivilegedProcess && File.Exists("/proc/self/io"), "needs root, and the kernel's I/O accounting");
        using var agent = new ScriptedAgent();
        // Each recursive bind doubles the mounts. A shell's count of bytes read includes its ended children.
        const string Script = """
            mount -t tmpfs none "$1" && for i in 1 2 3 4 5 6 7 8; do mkdir "$1/$i" && mount --rbind "$1" "$1/$i"; done
            wc -c </proc/self/mountinfo
            sh -c '"$0" >/dev/null && sed -n "s/^rchar: //p" /proc/$$/io && true' "$0"
            """;
        var environment = CniBinary.With(CniBinary.Command("VERSION"), ("PATH", "/usr/bin:/bin"));

        var run = await CniBinary.RunAsync("/usr/bin/unshare", ["--mount", "sh", "-ec", Script, CniBinary.Path, agent.Directory], environment, "{}"u8.ToArray());

        Assert.Equal((0, ""), (run.ExitCode, run.Stderr));
        var bytes = run.Stdout.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(long.Parse).ToArray();
        Assert.InRange(bytes[1], 1, bytes[0]);
    }

    [Fact]
    public async Task Two_hundred_calls_succeed()
    {
        using var agent = new ScriptedAgent();
        var environment = CniBinary.Add(agent.SocketPath);
        for (var i = 0; i < 200; i++)
        {
            var served = agent.AnswerAsync(0, "{}"u8.ToArray());
            var run = await CniBinary.RunAsync(environment, """{"cniVersion":"1.1.0","name":"pods","type":"fabric-cni"}""");
            Assert.Equal(new CniRun(0, "{}", ""), run);
            Assert.Equal(CniNetNs.Attached, (await served).NetNs);
        }
    }
}
