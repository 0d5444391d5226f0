using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary><c>fabric encryption</c>, and encryption in <c>fabric mesh</c> and <c>fabric check</c>.</summary>
internal sealed class EncryptionCommands : ICommandSource, IMeshView, IConditionCheck
{
    public string ConditionType => EncryptionFeature.Condition;

    public void AddTo(CommandTree tree) => tree.Add(CommandGroup.Administration, new EncryptionCommand(tree).Create());

    public CheckResult Evaluate(string node, bool isTrue, string message) =>
        isTrue ? CheckResult.Pass("encryption", message) : CheckResult.Fail("encryption", message, $"kubectl fabric --node {node} mesh");

    public void WriteDetails(MeshResult mesh, TextOutput output)
    {
        if (mesh.Encryption is not { } local)
            return;
        output.Write($"\nencryption: {EnumNames.Of(local.Mode)}, {(local.Keys.IsEmpty ? "no key" : $"public key {string.Join(" and ", local.Keys)}")}\n");
        var table = new Table("PEER", "PACKETS", "PUBLIC KEY", "HANDSHAKE", "RECEIVED", "SENT");
        foreach (var (peer, encryption) in mesh.Peers.Select(p => (p.Peer, p.Encryption!)))
        {
            string?[] session = encryption.Statistics is not { } s ? [null, null, null]
                : [s.LastHandshake is { } at ? Humanize.Time(at, mesh.At) : "never", Humanize.Bytes(s.ReceivedBytes), Humanize.Bytes(s.SentBytes)];
            table.Add([peer.Value, EnumNames.Of(encryption.Protection), encryption.PublicKey?.ToString(), .. session]);
        }
        if (!mesh.Peers.IsEmpty)
            table.Write(output);
    }
}
