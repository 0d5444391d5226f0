using Fabric.CommandLine.Commands;

namespace Fabric.Cilium;

/// <summary>Registers <c>fabric convert cilium</c>.</summary>
internal sealed class CiliumCommands : ICommandSource
{
    public void AddTo(CommandTree tree) => ConvertCommand.Add(tree, new CiliumCommand(tree.Common, tree.Kubectl).Create(),
        "fabric convert cilium --output-dir fabric", "fabric convert cilium -f kubernetes/ --var LB_CIDR=192.0.2.64/27 --output-dir fabric",
        "fabric convert cilium -f policy.yaml | kubectl apply -f -", "fabric convert cilium -o json | jq '.notes[] | select(.kind == \"MissingFeature\")'");
}
