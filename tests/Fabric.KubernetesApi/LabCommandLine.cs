using System.CommandLine;
using System.Diagnostics;
using System.Net;
using Fabric.Lab;

namespace Fabric.KubernetesApi;

/// <summary>The subcommands that serve Kubernetes to a command that can't afford to run it, such as tests in a guest.</summary>
internal static class LabCommandLine
{
    private static readonly Option<string> s_address = new("--address")
    {
        Description = "An address of this machine at which the command reaches the API", Required = true,
    };

    private static readonly Argument<string[]> s_command = new("command") { Arity = ArgumentArity.OneOrMore };

    public static Command ApiServer()
    {
        var services = new Option<string>("--service-cidr") { Description = "As the agents' option", Required = true };
        var command = new Command("lab", "Run a command beside an API with Fabric's manifests applied: kube-apiserver if KUBEBUILDER_ASSETS has one. "
            + "LAB_AGENT_KUBECONFIG and LAB_ADMIN_KUBECONFIG tell the command how to reach it. In the first file, replace NODE_NAME.")
        { s_address, services, s_command };
        command.SetAction((parsed, cancellationToken) =>
            RunAsync(parsed.GetRequiredValue(s_address), parsed.GetRequiredValue(services), parsed.GetRequiredValue(s_command), cancellationToken));
        return command;
    }

    public static Command ControlPlanes()
    {
        var command = new Command("control-planes", "Run a command whose labs start their control planes here.") { s_address, s_command };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            await using var server = new LabControlPlaneServer(IPAddress.Parse(parsed.GetRequiredValue(s_address)));
            var variables = new Dictionary<string, string> { [LabRemoteControl.Variable] = server.Endpoint };
            return await RunChildAsync(parsed.GetRequiredValue(s_command), variables, cancellationToken);
        });
        return command;
    }

    private static async Task<int> RunAsync(string address, string serviceCidrs, string[] command, CancellationToken cancellationToken)
    {
        Console.WriteLine(LabKubernetes.Missing is { } missing ? $"starting the in-memory API server: {missing}" : "starting kube-apiserver and etcd …");
        var manifests = Path.Combine(LabCheckout.Root, "k8s");
        using var api = LabApi.Start(address, Path.Combine(manifests, "base", "crds"), serviceCidrs: serviceCidrs);
        api.Apply(await File.ReadAllTextAsync(Path.Combine(manifests, "ovn4nfv.yaml"), cancellationToken));
        await using var relay = new LabRelay(LabNamespace.Current, IPAddress.Parse(address), api.Port, api.Port);

        api.Real?.Kubectl("apply", "--server-side", "-f", Path.Combine(manifests, "fabric.yaml"));
        var agents = api.AgentKubeconfig("NODE_NAME");
        var tokenFile = Path.ChangeExtension(api.AdminKubeconfig, "token");
        await File.WriteAllTextAsync(tokenFile, api.IssueToken(), cancellationToken);
        var variables = new Dictionary<string, string> { ["LAB_AGENT_KUBECONFIG"] = agents, ["LAB_ADMIN_KUBECONFIG"] = api.KubeconfigFor("tests", tokenFile) };
        return await RunChildAsync(command, variables, cancellationToken);
    }

    private static async Task<int> RunChildAsync(string[] command, IReadOnlyDictionary<string, string> variables, CancellationToken cancellationToken)
    {
        var start = new ProcessStartInfo(command[0], command[1..]);
        foreach (var (name, value) in variables)
            start.Environment[name] = value;
        using var process = Process.Start(start)!;
        await using (cancellationToken.Register(() => process.Kill(entireProcessTree: true)))
            await process.WaitForExitAsync(CancellationToken.None);
        return process.ExitCode;
    }
}
