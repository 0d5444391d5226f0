using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>A feature's part of <see cref="NodeState"/>: an immutable value that is folded over the same events.</summary>
/// <remarks>A feature contributes the value that it has before the first event.</remarks>
public interface IStateSlice : IContribution
{
    /// <summary>Its property in the state's snapshot, which is a storage format. Null if the feature stores it elsewhere.</summary>
    (string Name, JsonTypeInfo Type)? Stored { get; }

    /// <summary>Applies an event of the node's journal; never validates. Returns this very object for an event of another feature.</summary>
    IStateSlice Apply(IEvent e);
}
