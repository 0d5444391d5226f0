using System.CommandLine;
using System.Diagnostics;
using System.Net;
using Fabric.Lab;

namespace Fabric.KubernetesApi;

/// <summary>The subcommand <c>lab</c>: serves a <see cref="LabApi"/> to a command that can't afford to run one, such as tests in an emulated guest.</summary>
internal static class LabCommandLine
{
    public static Command Create()
    {
        var address = new Option<string>("--address") { Description = "An address of this machine at which the command reaches the API", Required = true };
        var services = new Option<string>("--service-cidr") { Description = "As the agents' option", Required = true };
        var words = new Argument<string[]>("command") { Arity = ArgumentArity.OneOrMore };
        var command = new Command("lab", "Run a command beside an API with Fabric's manifests applied: kube-apiserver if KUBEBUILDER_ASSETS has one. "
            + "LAB_AGENT_KUBECONFIG and LAB_ADMIN_KUBECONFIG tell the command how to reach it.") { address, services, words };
        command.SetAction((parsed, cancellationToken) =>
            RunAsync(parsed.GetRequiredValue(address), parsed.GetRequiredValue(services), parsed.GetRequiredValue(words), cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(string address, string serviceCidrs, string[] command, CancellationToken cancellationToken)
    {
        Console.WriteLine(LabKubernetes.Missing is { } missing ? $"starting the in-memory API server: {missing}" : "starting kube-apiserver and etcd …");
        var manifests = Path.Combine(LabCheckout.Root, "k8s");
        using var api = LabApi.Start(address, Path.Combine(manifests, "base", "crds"), serviceCidrs: serviceCidrs);
        api.Apply(await File.ReadAllTextAsync(Path.Combine(manifests, "ovn4nfv.yaml"), cancellationToken));
        await using var relay = new LabRelay(LabNamespace.Current, IPAddress.Parse(address), api.Port, api.Port);

        var agents = api.Install(Path.Combine(manifests, "fabric.yaml"));
        var tokenFile = Path.ChangeExtension(api.AdminKubeconfig, "token");
        await File.WriteAllTextAsync(tokenFile, api.IssueToken(), cancellationToken);
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            Environment = { ["LAB_AGENT_KUBECONFIG"] = agents, ["LAB_ADMIN_KUBECONFIG"] = api.KubeconfigFor("tests", tokenFile) },
        };
        using var process = Process.Start(start)!;
        await using (cancellationToken.Register(() => process.Kill(entireProcessTree: true)))
            await process.WaitForExitAsync(CancellationToken.None);
        return process.ExitCode;
    }
}
