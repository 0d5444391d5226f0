using Fabric.Lab.Cri;

namespace Fabric.Lab;

public sealed partial class LabContainerd
{
    /// <summary>An image that every one of them has: busybox, asleep.</summary>
    public const string IdleImage = LabContainerdFiles.PauseImage;

    private int _attempts;
    private int _execs;

    /// <summary>Takes an image from an archive, OCI's or Docker's, as an operator does on a node; pods can use it when this returns.</summary>
    /// <param name="image">Its name, as a pod's specification has it.</param>
    public void Import(string archive, string image)
    {
        // Unpacking Fabric's image takes more than a command's default deadline on a busy machine.
        LabCommand.Run("ctr", CtrArguments("images", "import", "--snapshotter", LabContainerdFiles.Snapshotter, archive), environment: null, deadline: TimeSpan.FromMinutes(5));
        AwaitImage(image);
    }

    /// <summary>Gives an image one more name; both as containerd has them, with their registry.</summary>
    public void Tag(string image, string name)
    {
        Ctr("images", "tag", "--force", image, name);
        AwaitImage(name);
    }

    /// <summary>Starts a container in a sandbox that <see cref="RunPodAsync"/> made; it may have ended when this returns.</summary>
    /// <returns>Its id.</returns>
    public async Task<string> StartContainerAsync(LabSandbox pod, LabContainer container)
    {
        var config = new ContainerConfig
        {
            Metadata = new ContainerMetadata { Name = container.Name, Attempt = (uint)Interlocked.Increment(ref _attempts) },
            Image = new ImageSpec { Image = container.Image },
            LogPath = LogOf(pod.Uid, container.Name),
            Linux = new LinuxContainerConfig
            {
                SecurityContext = new LinuxContainerSecurityContext
                {
                    Privileged = container.IsPrivileged,
                    ReadonlyRootfs = container.HasReadOnlyRoot,
                    Capabilities = new Capability(),
                    NamespaceOptions = new NamespaceOption { Network = pod.Network is null ? NamespaceMode.Node : NamespaceMode.Pod },
                    Seccomp = new SecurityProfile
                    {
                        ProfileType = container.HasDefaultSeccomp
                            ? SecurityProfile.Types.ProfileType.RuntimeDefault
                            : SecurityProfile.Types.ProfileType.Unconfined,
                    },
                },
            },
        };
        config.Args.Add(container.Args);
        config.Envs.Add(container.Environment.Select(e => new KeyValue { Key = e.Key, Value = e.Value }));
        config.Mounts.Add(container.Mounts.Select(m => new Mount { HostPath = m.HostPath, ContainerPath = m.Path, Readonly = m.IsReadOnly }));
        config.Linux.SecurityContext.Capabilities.AddCapabilities.Add(container.AddedCapabilities);
        config.Linux.SecurityContext.Capabilities.DropCapabilities.Add(container.DroppedCapabilities);
        Directory.CreateDirectory(LogFolder);
        var sandbox = ConfigOf(pod.Namespace, pod.Name, pod.Uid, hostNetwork: pod.Network is null);
        var made = await AskAsync("CreateContainer", _runtime.CreateContainerAsync(
            new CreateContainerRequest { PodSandboxId = pod.Id, Config = config, SandboxConfig = sandbox }, deadline: Deadline));
        await AskAsync("StartContainer",
            _runtime.StartContainerAsync(new StartContainerRequest { ContainerId = made.ContainerId }, deadline: Deadline));
        return made.ContainerId;
    }

    /// <summary>Runs an init container; throws with its log if it fails.</summary>
    public async Task RunToEndAsync(LabSandbox pod, LabContainer container)
    {
        var request = new ContainerStatusRequest { ContainerId = await StartContainerAsync(pod, container) };
        ContainerStatusResponse? last = null;
        await LabWait.UntilAsync(async () =>
        {
            last = await AskAsync("ContainerStatus", _runtime.ContainerStatusAsync(request, deadline: Deadline));
            return last.Status.State == ContainerState.ContainerExited;
        }, $"{container.Name} ends");
        if (last!.Status.ExitCode != 0)
            throw new LabException(container.Name, last.Status.ExitCode, LogOf(pod, container));
        await RemoveContainerAsync(request.ContainerId);
    }

    /// <summary>Sends SIGTERM, and SIGKILL after the grace period, and removes the container. Its log stays.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> StopContainerAsync(string id, TimeSpan grace)
    {
        await AskAsync("StopContainer", _runtime.StopContainerAsync(
            new StopContainerRequest { ContainerId = id, Timeout = (long)grace.TotalSeconds }, deadline: Deadline));
        var ended = await AskAsync("ContainerStatus", _runtime.ContainerStatusAsync(new ContainerStatusRequest { ContainerId = id }, deadline: Deadline));
        await RemoveContainerAsync(id);
        return ended.Status.ExitCode;
    }

    /// <summary>Runs a program in a container to its end, as <c>kubectl exec</c> does.</summary>
    public string Exec(string id, params string[] command)
    {
        // ctr and the shim meet in a directory of the host.
        string[] exec = [.. _host is null ? [] : Enter, "ctr", "--address", Socket, "--namespace", "k8s.io",
            "task", "exec", "--exec-id", $"exec{Interlocked.Increment(ref _execs)}", id, .. command];
        return LabCommand.Run(exec[0], exec[1..]);
    }

    /// <summary>What a container of a sandbox has written so far.</summary>
    public string LogOf(LabSandbox pod, LabContainer container)
    {
        var file = Path.Combine(LogFolder, LogOf(pod.Uid, container.Name));
        return File.Exists(file) ? File.ReadAllText(file) : "";
    }

    /// <summary>The native snapshotter gives each container a copy of its image, and a guest keeps those in memory.</summary>
    private async Task RemoveContainerAsync(string id) =>
        await AskAsync("RemoveContainer", _runtime.RemoveContainerAsync(new RemoveContainerRequest { ContainerId = id }, deadline: Deadline));

    private void AwaitImage(string image) => LabWait.Until(() => _images.ImageStatus(
        new ImageStatusRequest { Image = new ImageSpec { Image = image } }, deadline: Deadline).Image is not null, $"containerd's CRI knows {image}");

    private string Ctr(params string[] arguments) => LabCommand.Run("ctr", CtrArguments(arguments));

    private string[] CtrArguments(params string[] arguments) => ["--address", Socket, "--namespace", "k8s.io", .. arguments];

    private static string LogOf(string uid, string container) => $"{uid}-{container}.log";
}
