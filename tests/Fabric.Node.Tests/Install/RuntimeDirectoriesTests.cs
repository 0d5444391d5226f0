using Fabric.Node.Install;

namespace Fabric.Node.Tests;

/// <summary>Where a node's runtime looks for plugins, from its configuration in a directory that stands for the host's root.</summary>
public sealed class RuntimeDirectoriesTests : IDisposable
{
    private const string Containerd = "/etc/containerd/config.toml";

    private const string OfK3s = "/var/lib/rancher/k3s/agent/etc/containerd/config.toml";

    /// <summary>What a container of k3s finds in its mountinfo, of one that has its data elsewhere, and of one that CRI-O runs.</summary>
    private const string InK3s = "1 0 0:9 / / rw - overlay overlay rw,upperdir=/var/lib/rancher/k3s/agent/containerd/io.containerd.snapshotter.v1.overlayfs/9/fs";

    private const string InMovedK3s = "1 0 8:1 /data/k3s/agent/containerd/io.containerd.grpc.v1.cri/sandboxes/a/hostname /etc/hostname rw - ext4 /dev/sda1 rw";

    private const string InCrio = "1 0 0:9 / / rw - overlay overlay rw,upperdir=/var/lib/containers/storage/overlay/9/diff,workdir=w";

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("fab-t-host-");

    [Theory]
    // As Debian's package has it.
    [InlineData("""
        version = 2
        [plugins]
          [plugins."io.containerd.grpc.v1.cri"]
            [plugins."io.containerd.grpc.v1.cri".cni]
              bin_dir = "/usr/lib/cni"
              conf_dir = "/etc/cni/net.d"
        """, "/usr/lib/cni", "/etc/cni/net.d")]
    // containerd 2: version 3, first with one directory, from 2.1 on with a list.
    [InlineData("""
        version = 3
        plugins.'io.containerd.cri.v1.runtime'.cni.bin_dir = '/opt/other'
        """, "/opt/other", "/etc/cni/net.d")]
    [InlineData("""
        version = 3
        [plugins.'io.containerd.cri.v1.runtime'.cni]
          bin_dir = ''
          bin_dirs = ['/missing', '/there', '/with-plugins/']
          conf_dir = '/etc/cni/other'
        """, "/with-plugins", "/etc/cni/other")]
    // A file without a version is of version 1.
    [InlineData("[plugins.cri.cni]\nbin_dir = \"/usr/libexec/cni\"", "/usr/libexec/cni", "/etc/cni/net.d")]
    [InlineData("", "/opt/cni/bin", "/etc/cni/net.d")]
    public void The_directories_are_read_from_each_containerd_config_version(string toml, string bin, string conf)
    {
        Write(Containerd, toml);
        Write("/there/some", "");
        Write("/with-plugins/loopback", "");
        Assert.Equal((bin, conf), Found());
    }

    [Theory]
    [InlineData(3, "/opt/first", "/etc/second")]
    // containerd 1.x takes each imported section as a whole: with it the plugins' directory is the default again.
    [InlineData(2, "/opt/cni/bin", "/etc/second")]
    public void An_imported_file_overrides_the_main_file(int version, string bin, string conf)
    {
        var section = version == 3 ? "io.containerd.cri.v1.runtime" : "io.containerd.grpc.v1.cri";
        Write(Containerd, $"version = {version}\nimports = ['conf.d/*.toml', '/none.toml']\nplugins.'{section}'.cni.bin_dir = '/opt/first'");
        Write("/etc/containerd/conf.d/b.toml", $"version = {version}\nimports = ['../config.toml']\nplugins.'{section}'.cni.conf_dir = '/etc/second'");
        Write("/etc/containerd/conf.d/a.toml", $"version = {version}\nplugins.'{section}'.cni.conf_dir = '/etc/first'");
        Write("/etc/containerd/conf.d/a.txt", "no TOML");
        Assert.Equal((bin, conf), Found());
    }

    [Theory]
    [InlineData("", "/run/containerd", "/usr/lib/cni")]
    [InlineData("state = '/run/other'", "/run/other", "/usr/lib/cni")]
    // That is another containerd's state.
    [InlineData("state = '/run/other'", "/run/containerd", "/opt/cni/bin")]
    public void Containerd_2_merges_imports_key_by_key_in_files_of_version_2_too(string state, string stateOfContainerd2, string bin)
    {
        Write(Containerd, $"version = 2\n{state}\nimports = ['conf.d/*.toml']\nplugins.'io.containerd.grpc.v1.cri'.cni.bin_dir = '/usr/lib/cni'");
        Write("/etc/containerd/conf.d/registry.toml", "version = 2\nplugins.'io.containerd.grpc.v1.cri'.registry.config_path = '/etc/certs.d'");
        Write($"{stateOfContainerd2}/io.containerd.sandbox.controller.v1.shim/some", "");
        Assert.Equal(bin, Found().Bin);
    }

    [Theory]
    [InlineData("version = 3", "/opt/drop-in")]
    [InlineData("version = 3\nimports = []", "/opt/cni/bin")]
    [InlineData("version = 2", "/opt/cni/bin")]
    public void Containerd_2_imports_its_drop_in_directory_by_default(string main, string bin)
    {
        Write(Containerd, main);
        Write("/etc/containerd/conf.d/cni.toml", "version = 2\nplugins.'io.containerd.grpc.v1.cri'.cni.bin_dir = '/opt/drop-in'");
        Assert.Equal(bin, Found().Bin);
    }

    /// <param name="mounts">Each with its mount point below the host's root, its flag, and that of its file system.</param>
    [Theory]
    // The pod's mount of a writable root.
    [InlineData("/usr/libexec/cni", " ro rw")]
    // Fedora CoreOS, without and with composefs.
    [InlineData("/opt/cni/bin", " ro rw", "/usr ro rw")]
    [InlineData("/opt/cni/bin", " ro ro", "/opt rw rw")]
    public void A_read_only_plugin_directory_is_passed_over(string bin, params string[] mounts)
    {
        Write("/etc/crio/crio.conf", "[crio.network]\nplugin_dirs = ['/opt/cni/bin', '/usr/libexec/cni']");
        Write("/opt/cni/bin/some", "");
        Write("/usr/libexec/cni/loopback", "");
        var lines = mounts.Select(m => m.Split(' ')).Select(m => $"\n7 1 8:1 / {_root}{m[0]} {m[1]},relatime shared:1 - xfs /dev/sda1 {m[2]},seclabel");
        Assert.Equal(bin, Found(InCrio + string.Concat(lines)).Bin);
    }

    [Fact]
    public void Dockers_containerd_is_skipped_if_it_serves_no_kubelet()
    {
        Write(Containerd, "disabled_plugins = [\"cri\"]\n[plugins.cri.cni]\nbin_dir = \"/wrong\"");
        Assert.Equal(("/opt/cni/bin", "/etc/cni/net.d"), Found());
        Write("/etc/crio/crio.conf.d/10-crio.conf", "[crio.network]\nplugin_dirs = [\"/usr/libexec/cni/\"]");
        Assert.Equal(("/usr/libexec/cni", "/etc/cni/net.d"), Found());
    }

    [Fact]
    public void A_CRI_O_container_uses_the_CRI_O_configuration_even_if_containerd_is_installed()
    {
        Write(Containerd, "[plugins.cri.cni]\nbin_dir = \"/opt/containerd\"");
        Write("/etc/crio/crio.conf", "[crio.network]\nnetwork_dir = \"/etc/cni/first/\"\nplugin_dirs = [\"/opt/first\"]");
        Write("/etc/crio/crio.conf.d/20-later", "[crio.network]\nplugin_dirs = [\"/opt/later\"]");
        Write("/etc/crio/crio.conf.d/10-earlier", "[crio.network]\nplugin_dirs = [\"/opt/earlier\"]\n[crio.runtime]\nlog_level = \"info\"");
        Assert.Equal(("/opt/later", "/etc/cni/first"), Found(InCrio));
        Assert.Equal(("/opt/containerd", "/etc/cni/net.d"), Found());
    }

    [Fact]
    public void A_k3s_container_uses_the_generated_configuration_in_any_data_directory()
    {
        Write(Containerd, "[plugins.cri.cni]\nbin_dir = \"/opt/containerd\"");
        const string WithFlannel = "version = 3\n[plugins.'io.containerd.cri.v1.runtime'.cni]\nbin_dirs = [\"/var/lib/rancher/k3s/data/cni\"]\n"
            + "conf_dir = \"/var/lib/rancher/k3s/agent/etc/cni/net.d\"";
        Write(OfK3s, WithFlannel);
        Assert.Equal(("/var/lib/rancher/k3s/data/cni", "/var/lib/rancher/k3s/agent/etc/cni/net.d"), Found(InK3s));
        // With --flannel-backend=none k3s leaves the section out.
        Write("/data/k3s/agent/etc/containerd/config.toml", "version = 3");
        Assert.Equal(("/opt/cni/bin", "/etc/cni/net.d"), Found(InMovedK3s));
        Assert.Equal(("/opt/containerd", "/etc/cni/net.d"), Found());
    }

    [Theory]
    [InlineData("/etc/k0s/containerd.toml", "/var/lib/k0s/containerd")]
    [InlineData("/etc/k0s/containerd.toml", "/data/cluster/containerd")]
    [InlineData("/var/snap/microk8s/current/args/containerd.toml", "/var/snap/microk8s/common/var/lib/containerd")]
    // With /var on a file system of its own.
    [InlineData("/var/snap/microk8s/current/args/containerd.toml", "/snap/microk8s/common/var/lib/containerd")]
    [InlineData("/var/snap/k8s/common/etc/containerd/config.toml", "/var/snap/k8s/common/var/lib/containerd")]
    [InlineData("/var/lib/rancher/rke2/agent/etc/containerd/config.toml", "/lib/rancher/rke2/agent/containerd")]
    public void A_distributions_configuration_counts_only_if_its_containerd_runs_this_container(string file, string root)
    {
        Write(Containerd, "[plugins.cri.cni]\nbin_dir = '/opt/of-docker'");
        Write("/data/cluster/bin/containerd", "");
        Write(file, "version = 3\nimports = ['/etc/drop-ins/*.toml']");
        Write("/etc/drop-ins/cni.toml", "plugins.'io.containerd.cri.v1.runtime'.cni.bin_dir = '/opt/bundled'");
        Assert.Equal("/opt/bundled", Found(In(root)).Bin);
        Assert.Equal("/opt/of-docker", Found(In("/var/lib/containerd")).Bin);
    }

    [Fact]
    public void The_directories_of_MicroK8s_follow_a_snap_refresh()
    {
        Write("/var/snap/microk8s/8384/args/containerd.toml", """
            version = 2
            [plugins."io.containerd.grpc.v1.cri".cni]
            bin_dir = "/var/snap/microk8s/8384/opt/cni/bin"
            conf_dir = "/var/snap/microk8s/8384/args/cni-network"
            """);
        File.CreateSymbolicLink($"{_root}/var/snap/microk8s/current", "8384");
        Assert.Equal(("/var/snap/microk8s/current/opt/cni/bin", "/var/snap/microk8s/current/args/cni-network"),
            Found(In("/var/snap/microk8s/common/var/lib/containerd")));
    }

    [Fact]
    public void Talos_has_the_configuration_for_pods_beside_that_of_its_system_services()
    {
        Write(Containerd, "version = 3");
        Write("/etc/cri/containerd.toml", "version = 3\nimports = ['/etc/cri/conf.d/cri.toml']");
        Write("/etc/cri/conf.d/cri.toml", "plugins.'io.containerd.cri.v1.runtime'.cni.bin_dirs = ['/var/opt/cni']");
        Assert.Equal("/var/opt/cni", Found(In("/var/lib/containerd")).Bin);
    }

    [Fact]
    public void Symbolic_links_resolve_as_on_the_host()
    {
        Write("/nix/containerd/real.toml", "[plugins.cri.cni]\nbin_dir = \"/opt/linked\"");
        Write("/etc/some", "");
        File.CreateSymbolicLink($"{_root}/etc/containerd", "/nix/x/../containerd");
        File.CreateSymbolicLink($"{_root}/nix/containerd/config.toml", "real.toml");
        Assert.Equal("/opt/linked", Found().Bin);
        File.CreateSymbolicLink($"{_root}/loop", "/loop");
        Assert.Null(new HostFileSystem(_root.FullName).Resolve("/loop"));
    }

    [Fact]
    public void The_error_for_invalid_TOML_names_the_file()
    {
        Write(Containerd, "version = = 2");
        Assert.StartsWith($"{Containerd} is not valid TOML: ", Assert.Throws<IOException>(() => Found()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_links_lead_to_the_runtimes_directories_and_plugins_that_are_missing_there_are_copied()
    {
        Write("/opt/cni/bin/bridge", "");
        Write("/etc/cni/net.d/some", "");
        Write("/var/lib/rancher/k3s/data/0a1b/bin/cni", "all in one");
        File.CreateSymbolicLink($"{_root}/var/lib/rancher/k3s/data/current", "/var/lib/rancher/k3s/data/0a1b");
        File.CreateSymbolicLink($"{_root}/var/lib/rancher/k3s/data/0a1b/bin/portmap", "cni");
        var links = new RuntimeLinks($"{_root}/state");
        // As a runtime leaves it that was told to mount a link before it was made, and an agent has installed into it.
        Write("/state/runtime/bin/fabric-cni", "");
        var said = new List<string>();
        for (var i = 0; i < 2; i++)
            links.Write(new RuntimeDirectories("k3s", "/opt/cni/bin", "/etc/cni/net.d"), new HostFileSystem(_root.FullName), "", said.Add);
        Assert.Equal(("/opt/cni/bin", "/etc/cni/net.d"), (new FileInfo(links.BinLink).LinkTarget, new FileInfo(links.ConfLink).LinkTarget));
        Assert.Equal("all in one", File.ReadAllText(Assert.Single(Directory.GetFiles(links.PluginCopiesDir))));
        Assert.Contains("portmap is missing in /opt/cni/bin; the agent installs a copy from /var/lib/rancher/k3s/data/current/bin", said);
    }

    [Fact]
    public void CRI_O_settings_are_recorded_for_the_agent()
    {
        Write("/opt/cni/bin/loopback", "");
        Write("/etc/cni/net.d/some", "");
        Write("/etc/crio/crio.conf", "[crio.network]\ncni_default_network = \"crio\"");
        var links = new RuntimeLinks($"{_root}/state");
        var host = new HostFileSystem(_root.FullName);
        links.Write(RuntimeDirectories.Find(host, InCrio), host, "", _ => { });
        Assert.Equal("crio", links.ReadDefaultNetwork());
        Write("/etc/crio/crio.conf.d/10-fabric.conf", "[crio.network]\ncni_default_network = \"\"");
        links.Write(RuntimeDirectories.Find(host, InCrio), host, "", _ => { });
        Assert.Equal("", links.ReadDefaultNetwork());
    }

    [Fact]
    public void Correct_links_are_not_rewritten_so_that_the_agent_starts_on_a_full_disk()
    {
        Write("/opt/cni/bin/loopback", "");
        Write("/etc/cni/net.d/some", "");
        var links = new RuntimeLinks($"{_root}/state");
        var host = new HostFileSystem(_root.FullName);
        var found = new RuntimeDirectories("containerd", "/opt/cni/bin", "/etc/cni/net.d");
        links.Write(found, host, "", _ => { });
        var before = Written();
        links.Write(found, host, "", _ => { });
        Assert.Equal(before, Written());

        string[] Written() => [.. new DirectoryInfo($"{_root}/state/runtime").EnumerateFileSystemInfos().Select(e => $"{e.Name} {e.LastWriteTimeUtc:O}").Order()];
    }

    [Fact]
    public void The_error_for_a_missing_plugin_directory_says_what_to_install()
    {
        Write("/etc/cni/net.d/some", "");
        var found = new RuntimeDirectories("containerd", "/usr/lib/cni", "/etc/cni/net.d");
        var failure = Assert.Throws<IOException>(() => new RuntimeLinks($"{_root}/state").Write(found, new HostFileSystem(_root.FullName), "", _ => { }));
        Assert.StartsWith("/usr/lib/cni does not exist", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("8:1 /usr/lib/cni", "/usr/lib/cni/fabric-cni", "8:1 / ")]
    // Below a file system of its own, and one of its own.
    [InlineData("8:2 /lib/cni", "/usr/lib/cni/fabric-cni", "8:1 / ", "8:2 / /usr")]
    [InlineData("8:2 /", "/usr/lib/cni/fabric-cni", "8:1 / ", "8:2 / /usr/lib/cni")]
    // Another directory, mounted there; a subvolume of btrfs.
    [InlineData("8:1 /srv/cni", "/usr/lib/cni/fabric-cni", "8:1 / ", "8:1 /srv/cni /usr/lib/cni")]
    [InlineData("0:30 /@/usr/lib/cni", "/usr/lib/cni/fabric-cni", "0:30 /@ ")]
    // An operator has given the agent's container another directory.
    [InlineData("8:1 /srv/cni", "/opt/cni/bin/fabric-cni", "8:1 / ")]
    public void The_agent_reports_files_by_their_host_paths(string mounted, string file, params string[] onHost)
    {
        Write("/usr/lib/cni/loopback", "");
        Write("/etc/cni/net.d/some", "");
        var links = new RuntimeLinks($"{_root}/state");
        var mounts = onHost.Select(m => m.Split(' ')).Select(m => $"7 1 {m[0]} {m[1]} {_root}{m[2]} rw - ext4 /dev/sda1 rw\n");
        links.Write(
            new RuntimeDirectories("containerd", "/usr/lib/cni", "/etc/cni/net.d"), new HostFileSystem(_root.FullName), string.Concat(mounts), _ => { });
        var paths = HostPaths.Read(links, $"1 0 0:9 / / rw - overlay overlay rw\n7 1 {mounted} /opt/cni/bin rw - ext4 /dev/sda1 rw\n");
        Assert.Equal(file, paths.ToHostPath("/opt/cni/bin/fabric-cni"));
    }

    public void Dispose() => _root.Delete(recursive: true);

    private static string In(string root) => $"1 0 8:1 {root}/io.containerd.grpc.v1.cri/sandboxes/a/hostname /etc/hostname rw - ext4 /dev/sda1 rw";

    private (string Bin, string Conf) Found(string mounts = "")
    {
        var found = RuntimeDirectories.Find(new HostFileSystem(_root.FullName), mounts);
        return (found.BinDir, found.ConfDir);
    }

    private void Write(string path, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(_root.FullName + path)!);
        File.WriteAllText(_root.FullName + path, text);
    }
}
