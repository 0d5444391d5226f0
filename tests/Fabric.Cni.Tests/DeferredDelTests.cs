using Fabric.Messages.Cni;

namespace Fabric.Cni.Tests;

/// <summary>The binary stores a DEL that no agent handles, and succeeds.</summary>
[Trait("Feature", "cni")]
public sealed class DeferredDelTests : IDisposable
{
    private const string Configuration = """{"cniVersion":"1.0.0","name":"pods","type":"fabric-cni"}""";

    private static readonly CniRun s_success = new(0, "", "");

    private readonly ScriptedAgent _agent = new(listening: false);

    private string Folder => DeferredDel.DirectoryOf(_agent.SocketPath);

    public void Dispose() => _agent.Dispose();

    [Fact]
    public async Task The_request_and_its_time_are_stored_where_only_the_owner_reads_them()
    {
        var before = DateTimeOffset.UtcNow;
        Assert.Equal(s_success, await DelAsync());
        var path = Assert.Single(Directory.GetFiles(Folder));
        var stored = DeferredDel.Decode(await File.ReadAllBytesAsync(path))!;
        Assert.InRange(stored.At, before, DateTimeOffset.UtcNow);
        Assert.Equal(("c0ffee", "eth0", "IgnoreUnknown=1;K8S_POD_NAME=web-0"), (stored.Request.ContainerId, stored.Request.IfName, stored.Request.Args));
        Assert.Equal(Configuration, System.Text.Encoding.UTF8.GetString(stored.Request.Stdin.Span));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, File.GetUnixFileMode(Folder));
    }

    [Fact]
    public async Task A_repeated_del_keeps_the_first_and_does_not_wait_for_an_agent()
    {
        await DelAsync();
        var first = await File.ReadAllBytesAsync(Assert.Single(Directory.GetFiles(Folder)));
        // This wait would exceed the run's deadline.
        Assert.Equal(s_success, await DelAsync(Configuration, ("FABRIC_CNI_WAIT_MS", "600000")));
        Assert.Equal(first, await File.ReadAllBytesAsync(Assert.Single(Directory.GetFiles(Folder))));
    }

    [Fact]
    public async Task Each_container_interface_and_plugin_has_a_file_even_with_the_longest_names()
    {
        CniRun[] runs =
        [
            await DelAsync(), await DelAsync("""{"type":"ovs-mirror-producer"}"""), await DelAsync(Configuration, ("CNI_IFNAME", "..*\\")),
            await DelAsync(Configuration, ("CNI_CONTAINERID", new string('a', 255))),
            await DelAsync(Configuration, ("CNI_CONTAINERID", new string('a', 254) + "b")),
        ];
        Assert.All(runs, run => Assert.Equal(s_success, run));
        Assert.Equal(runs.Length, Directory.GetFiles(Folder, "*" + DeferredDel.Extension).Length);
    }

    [Fact]
    public async Task Missing_directories_are_created()
    {
        var socket = Path.Combine(_agent.Directory, "run", "fabric", "cni.sock");
        Assert.Equal(s_success, await DelAsync(Configuration, ("FABRIC_CNI_SOCKET", socket)));
        Assert.Single(Directory.GetFiles(DeferredDel.DirectoryOf(socket)));
    }

    [Fact]
    public async Task A_path_that_is_no_longer_a_namespace_counts_as_gone()
    {
        var unmounted = Path.Combine(_agent.Directory, "netns");
        await File.WriteAllTextAsync(unmounted, "");
        Assert.Equal(s_success, await DelAsync(Configuration, ("CNI_NETNS", unmounted)));
        Assert.Single(Directory.GetFiles(Folder));
    }

    [Fact]
    public async Task A_del_under_which_the_agent_dies_is_stored()
    {
        _agent.Listen();
        var served = _agent.ServeAsync(peer => peer.Request());
        Assert.Equal(s_success, await DelAsync());
        await served;
        Assert.Single(Directory.GetFiles(Folder));
    }

    [Fact]
    public async Task A_del_that_a_silent_agent_may_still_carry_out_fails()
    {
        _agent.Listen();
        var run = await DelAsync(Configuration, ("FABRIC_CNI_DEADLINE_MS", "50"));
        Assert.Contains("\"code\":11", run.Stdout, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Folder));
    }

    [Fact]
    public async Task A_directory_that_can_not_be_written_is_error_11_with_the_cause()
    {
        await File.WriteAllTextAsync(Folder, "");
        MustNotBeStored(await DelAsync(), "Not a directory");
    }

    [Fact]
    public async Task The_number_of_files_is_limited()
    {
        Directory.CreateDirectory(Folder);
        for (var i = 1; i < DeferredDel.MaxFiles; i++)
            File.Create(Path.Combine(Folder, $"{i}")).Dispose();
        Assert.Equal(s_success, await DelAsync());
        MustNotBeStored(await DelAsync(Configuration, ("CNI_CONTAINERID", "another")), "it holds 4096 files already");
        Assert.Equal(s_success, await DelAsync());
    }

    [Fact]
    public async Task The_size_of_a_file_is_limited() =>
        MustNotBeStored(await DelAsync(Configuration + new string(' ', DeferredDel.MaxFileBytes)), "it is longer than 256 KiB");

    [Theory]
    [InlineData("/run/fabric/cni.sock", "/var/lib/fabric/deferred-dels")]
    [InlineData("/var/run/fabric/cni.sock", "/var/lib/fabric/deferred-dels")]
    [InlineData("/run/other/cni.sock", "/run/other/cni.sock.deferred-dels")]
    public void The_default_sockets_dels_outlast_a_reboot(string socket, string directory) => Assert.Equal(directory, DeferredDel.DirectoryOf(socket));

    private void MustNotBeStored(CniRun run, string cause)
    {
        Assert.Equal(1, run.ExitCode);
        Assert.Contains("\"code\":11", run.Stdout, StringComparison.Ordinal);
        Assert.Contains($"the DEL can't be stored in {Folder}: {cause}", run.Stdout, StringComparison.Ordinal);
    }

    private Task<CniRun> DelAsync(string configuration = Configuration, params (string Name, string Value)[] changes) =>
        CniBinary.RunAsync(CniBinary.With(CniBinary.Del(_agent.SocketPath), [("FABRIC_CNI_WAIT_MS", "0"), .. changes]), configuration);
}
