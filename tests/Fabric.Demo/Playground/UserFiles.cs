using Fabric.Lab;

namespace Fabric.Demo.Playground;

/// <summary>The kubeconfig and the commands for the user's shell.</summary>
/// <remarks>Whoever administers the cluster can become root. So only root, and the user who ran sudo, get the kubeconfig and the socket.</remarks>
internal static class UserFiles
{
    /// <param name="port">The port of the machine's loopback address that leads to the API server.</param>
    public static void Write(PlaygroundFolder folder, LabKubernetes controlPlane, int port)
    {
        WriteKubeconfig(folder, controlPlane, port);
        // Copies, because other users can't enter root's cache.
        LabCommand.Run("install", "--mode=755", Path.Combine(LabKubernetes.Assets, "kubectl"), PlaygroundTools.Helm, folder.Commands);
        foreach (var name in (string[])["fabric", "kubectl-fabric"])
            File.CreateSymbolicLink(Path.Combine(folder.Commands, name), Places.Cli);

        var script = Path.Combine(folder.Commands, NodeCommand.Name);
        string[] command = [.. PlaygroundTools.ThisProgram, NodeCommand.Option, folder.Socket];
        File.WriteAllText(script, $"#!/bin/sh\nexec {string.Join(' ', command.Select(PlaygroundFolder.Quote))} \"$@\"\n");
        LabCommand.Run("chmod", "755", script);

        LabCommand.Run("chmod", "600", folder.Socket);
        if (Environment.GetEnvironmentVariable("SUDO_UID") is { Length: > 0 } user)
            LabCommand.Run("chown", "--", user, folder.Kubeconfig, folder.Socket);
    }

    private static void WriteKubeconfig(PlaygroundFolder folder, LabKubernetes controlPlane, int port)
    {
        var draft = Path.Combine(folder.Lab, "kubeconfig");
        File.WriteAllText(draft, controlPlane.Kubectl("config", "view", "--flatten"));
        // The last --kubeconfig counts.
        string[] edit = ["--kubeconfig", draft, "config"];
        controlPlane.Kubectl([.. edit, "set-cluster", "lab", $"--server=https://127.0.0.1:{port}"]);
        controlPlane.Kubectl([.. edit, "set-context", "--current", "--namespace=shop"]);
        controlPlane.Kubectl([.. edit, "rename-context", "lab", "playground"]);
        LabCommand.Run("chmod", "600", draft);
        File.Move(draft, folder.Kubeconfig);
    }
}
