/* Emits C# 7.2. States, arguments and results are views of a Json value, so they need no serializer.
 *
 * A property can have the name of any type. Generated classes therefore name types only where the grammar expects a
 * type. The one exception is `Codecs`, which is reserved. */
#include "node/cli/backend/generate/emitters.h"

#include <stdio.h>
#include <string.h>

#define OBJECT_MEMBERS "Codecs Equals Finalize GetHashCode GetType MemberwiseClone ReferenceEquals ToString"

/* A property that has one of these names gets a trailing underscore. */
static const char reserved_in_views[] =
    OBJECT_MEMBERS " GetMember GetOptional GetRequired SetMember SetOptional ToJson";
static const char reserved_in_fields[] =
    OBJECT_MEMBERS " ExpireAt ExpireIn Path PathOf RequireAbsent RequireContains RequireEquals RequireExists Set Unset";
/* A property hides these members of MapView instead, so that declaring a wildcard renames nothing. */
static const char map_members[] = "ContainsKey Count GetEnumerator Keys Remove TryGetValue Values";
/* A program that imports these names from the library, .NET or ASP.NET would find them ambiguous. */
static const char reserved_classes[] = "ActionResult EventArgs GlobalState";

enum { CLASS_NAME_SIZE = 1024, NAMESPACE_BYTES_MAX = 128 };

static const struct {
    const char *type, *codec;
    bool is_struct;
} values[] = {
    [GS_GEN_JSON] = {"Json", "Any", false},
    [GS_GEN_SCALAR] = {"Json", "Any", false},
    [GS_GEN_SCALAR_OR_ARRAY] = {"Json", "Any", false},
    [GS_GEN_STRING] = {"string", "Text", false},
    [GS_GEN_STRING_OR_NULL] = {"string", "Text", false},
    [GS_GEN_INTEGER] = {"long", "Integer", true},
    [GS_GEN_FLOAT] = {"double", "Number", true},
    [GS_GEN_ANY_NUMBER] = {"Json", "Any", false},
    [GS_GEN_BOOLEAN] = {"bool", "Flag", true},
    [GS_GEN_SCORE] = {"MemberScore", "Score", false},
};

struct emitter {
    struct gs_buffer *out;
    const char *root; /* the identifier of the current type or action */
    const char *role; /* "State", "Args" or "Result" */
};

struct class_name {
    char text[CLASS_NAME_SIZE];
};

static bool is_listed(const char *words, const char *word) {
    return gs_gen_is_listed(words, gs_slice_make(word, strlen(word)));
}

static struct class_name class_of(const struct emitter *emitter, const struct gs_gen_field *map, const char *role) {
    struct class_name name;
    (void)snprintf(name.text, sizeof name.text, "%s%s%s", emitter->root, role, map->suffix);
    if (is_listed(reserved_classes, name.text)) {
        (void)snprintf(name.text, sizeof name.text, "%s%s_", emitter->root, role);
    }
    return name;
}

static void write_property_name(struct gs_buffer *out, const struct gs_gen_field *member, const char *reserved,
                                const char *owner) {
    const char *name = member->name.identifier;
    gs_buffer_printf(out, "%s%s", name, is_listed(reserved, name) || strcmp(name, owner) == 0 ? "_" : "");
}

static bool is_struct(const struct gs_gen_field *field) {
    return !field->is_array && values[field->value].is_struct;
}

/* An empty max or min is null. */
static bool is_nullable(const struct gs_gen_field *field) {
    return is_struct(field) && (field->kind == GS_GEN_MAX || field->kind == GS_GEN_MIN);
}

/* True if the class has a constructor that takes the required members. */
static bool takes_members(const struct emitter *emitter, const struct gs_gen_field *map) {
    return strcmp(emitter->role, "Args") == 0 && map->wildcard == NULL;
}

static void write_type(const struct emitter *emitter, const struct gs_gen_field *field) {
    if (field->kind == GS_GEN_MAP) {
        gs_buffer_text(emitter->out, class_of(emitter, field, emitter->role).text);
    } else if (field->element != NULL) {
        gs_buffer_text(emitter->out, "IReadOnlyList<");
        write_type(emitter, field->element);
        gs_buffer_byte(emitter->out, '>');
    } else if (field->is_array) {
        gs_buffer_printf(emitter->out, "IReadOnlyList<%s>", values[field->value].type);
    } else {
        gs_buffer_printf(emitter->out, "%s%s", values[field->value].type, is_nullable(field) ? "?" : "");
    }
}

static void write_codec(const struct emitter *emitter, const struct gs_gen_field *field) {
    const char *codec = values[field->value].codec;
    if (field->kind == GS_GEN_MAP) {
        gs_buffer_printf(emitter->out, "Codecs.ViewOf(map => new %s(%smap))",
                         class_of(emitter, field, emitter->role).text,
                         takes_members(emitter, field) ? "Codecs.Any, " : "");
    } else if (field->element != NULL) {
        gs_buffer_text(emitter->out, "Codecs.ListOf(");
        write_codec(emitter, field->element);
        gs_buffer_byte(emitter->out, ')');
    } else if (field->is_array || is_nullable(field)) {
        gs_buffer_printf(emitter->out, "Codecs.%s(Codecs.%s)", field->is_array ? "ListOf" : "OrNull", codec);
    } else {
        gs_buffer_printf(emitter->out, "Codecs.%s", codec);
    }
}

static void write_summary(struct gs_buffer *out, const struct gs_gen_field *member) {
    gs_buffer_printf(out, "\n        /// <summary>The %s%s %s.", member->is_required ? "required " : "",
                     member->type_name != NULL ? member->type_name : "member", member->name.literal);
    if (member->former != NULL) {
        gs_buffer_printf(out, " Its former name was %s.", member->former);
    }
    for (uint32_t i = 0; i < member->choice_count; i++) {
        gs_buffer_printf(out, "%s%s%s", i == 0 ? " Its values are " : ", ", member->choices[i],
                         i + 1 == member->choice_count ? "." : "");
    }
    gs_buffer_text(out, "</summary>\n");
}

static void write_property(const struct emitter *emitter, const struct gs_gen_field *map,
                           const struct gs_gen_field *member, const char *owner) {
    struct gs_buffer *out = emitter->out;
    const bool lacks_null = is_struct(member) && !is_nullable(member);
    const bool is_optional = lacks_null && !member->is_required;
    const bool hides = map->wildcard != NULL && is_listed(map_members, member->name.identifier);
    const char *getter = is_optional ? "GetOptional" : lacks_null ? "GetRequired" : "GetMember";
    write_summary(out, member);
    gs_buffer_text(out, hides ? "        public new " : "        public ");
    write_type(emitter, member);
    gs_buffer_text(out, is_optional ? "? " : " ");
    write_property_name(out, member, reserved_in_views, owner);
    gs_buffer_printf(out, "\n        {\n            get => %s(%s, ", getter, member->name.literal);
    write_codec(emitter, member);
    gs_buffer_printf(out, ");\n            set => %s(%s, ", is_optional ? "SetOptional" : "SetMember",
                     member->name.literal);
    write_codec(emitter, member);
    gs_buffer_printf(out, ", value%s%s);\n        }\n", member->former != NULL ? ", " : "",
                     member->former != NULL ? member->former : "");
}

/* A MapView skips former names, and the named members that its codec cannot read. */
static void write_skipped_keys(struct gs_buffer *out, const struct gs_gen_field *map) {
    for (uint32_t i = 0; i < map->member_count; i++) {
        const struct gs_gen_field *member = &map->members[i];
        if (member->kind != map->wildcard->kind || member->value != map->wildcard->value || member->element != NULL) {
            gs_buffer_printf(out, ", %s", member->name.literal);
        }
        if (member->former != NULL) {
            gs_buffer_printf(out, ", %s", member->former);
        }
    }
}

static void write_view(const struct emitter *emitter, const struct gs_gen_field *map) {
    struct gs_buffer *out = emitter->out;
    const struct class_name name = class_of(emitter, map, emitter->role);
    gs_buffer_printf(out, "\n    public sealed partial class %s : %s", name.text,
                     map->wildcard == NULL   ? "JsonView"
                     : map->has_integer_keys ? "IntegerMapView<"
                                             : "MapView<");
    if (map->wildcard != NULL) {
        write_type(emitter, map->wildcard);
        gs_buffer_byte(out, '>');
    }
    gs_buffer_printf(out, "\n    {\n        public %s() : this(null) { }\n\n        public %s(Json json) : base(json",
                     name.text, name.text);
    if (map->wildcard != NULL) {
        gs_buffer_text(out, ", ");
        write_codec(emitter, map->wildcard);
        write_skipped_keys(out, map);
    }
    gs_buffer_text(out, ") { }\n");
    for (uint32_t i = 0; i < map->member_count; i++) {
        write_property(emitter, map, &map->members[i], name.text);
    }
    gs_buffer_text(out, "    }\n");
}

static void write_field_class(const struct emitter *emitter, const struct gs_gen_field *field) {
    const bool is_ordered =
        field->value != GS_GEN_STRING && field->value != GS_GEN_STRING_OR_NULL && field->value != GS_GEN_BOOLEAN;
    if (field->kind == GS_GEN_MAP) {
        gs_buffer_text(emitter->out, class_of(emitter, field, "Fields").text);
    } else {
        gs_buffer_text(emitter->out,
                       field->kind == GS_GEN_REGISTER && is_ordered ? "NumberField" : gs_gen_field_class(field->kind));
    }
    if (gs_gen_is_generic(field->kind)) {
        gs_buffer_printf(emitter->out, "<%s>", values[field->value].type);
    }
}

static void write_new_field(const struct emitter *emitter, const struct gs_gen_field *field, const char *key) {
    gs_buffer_text(emitter->out, " => new ");
    write_field_class(emitter, field);
    gs_buffer_printf(emitter->out, "(PathOf(%s)", key);
    if (gs_gen_is_generic(field->kind)) {
        gs_buffer_printf(emitter->out, ", Codecs.%s", values[field->value].codec);
    }
    gs_buffer_text(emitter->out, ");\n");
}

/* Writes the base class and the constructor. */
static void write_fields_head(const struct emitter *emitter, const struct gs_gen_field *map, const char *name) {
    static const struct gs_gen_field undeclared = {0};
    struct gs_buffer *out = emitter->out;
    const struct class_name state = class_of(emitter, map, "State");
    const struct gs_gen_field *entry = map->wildcard != NULL ? map->wildcard : &undeclared;
    if (map->suffix[0] == '\0') {
        gs_buffer_printf(out, "RootField<%s>\n    {\n        internal %s() : base(", state.text, name);
    } else {
        gs_buffer_printf(out, "MapField<%s, ", state.text);
        write_type(emitter, entry);
        gs_buffer_printf(out, ">\n    {\n        internal %s(string path) : base(path, ", name);
        write_codec(emitter, entry);
        gs_buffer_text(out, ", ");
    }
    write_codec(emitter, map);
    gs_buffer_text(out, ") { }\n");
}

static void write_fields(const struct emitter *emitter, const struct gs_gen_field *map) {
    struct gs_buffer *out = emitter->out;
    const struct class_name name = class_of(emitter, map, "Fields");
    gs_buffer_printf(out, "\n    public sealed partial class %s : ", name.text);
    write_fields_head(emitter, map, name.text);
    for (uint32_t i = 0; i < map->member_count; i++) {
        const struct gs_gen_field *member = &map->members[i];
        write_summary(out, member);
        gs_buffer_text(out, "        public ");
        write_field_class(emitter, member);
        gs_buffer_byte(out, ' ');
        write_property_name(out, member, reserved_in_fields, name.text);
        write_new_field(emitter, member, member->name.literal);
    }
    if (map->wildcard != NULL) { /* The default name of an indexer would collide with a property Item. */
        gs_buffer_text(out, "\n        [IndexerName(\"item\")]\n        public ");
        write_field_class(emitter, map->wildcard);
        gs_buffer_text(out, map->has_integer_keys ? " this[long key]" : " this[string key]");
        write_new_field(emitter, map->wildcard, map->has_integer_keys ? "Codecs.NameOf(key)" : "key");
    }
    gs_buffer_text(out, "    }\n");
}

/* Writes the name in camelCase. Only lowercase ASCII words can be keywords. */
static void write_parameter_name(struct gs_buffer *out, const struct gs_gen_field *member) {
    const char *name = member->name.identifier;
    if (name[0] >= 'A' && name[0] <= 'Z') {
        gs_buffer_printf(out, "@%c%s", name[0] - 'A' + 'a', name + 1);
    } else {
        gs_buffer_text(out, name);
    }
}

/* The constructor takes the required arguments, so that a call without one does not compile. */
static void write_args(const struct emitter *emitter, const struct gs_gen_field *args) {
    struct gs_buffer *out = emitter->out;
    const struct class_name name = class_of(emitter, args, "Args");
    const char *separator = "";
    gs_buffer_printf(out, "\n    public sealed partial class %s : JsonView\n    {\n        public %s(", name.text,
                     name.text);
    for (uint32_t i = 0; i < args->member_count; i++) {
        if (args->members[i].is_required) {
            gs_buffer_text(out, separator);
            write_type(emitter, &args->members[i]);
            gs_buffer_byte(out, ' ');
            write_parameter_name(out, &args->members[i]);
            separator = ", ";
        }
    }
    gs_buffer_text(out, ") : base(null)\n        {\n");
    for (uint32_t i = 0; i < args->member_count; i++) {
        if (args->members[i].is_required) {
            gs_buffer_text(out, "            this.");
            write_property_name(out, &args->members[i], reserved_in_views, name.text);
            gs_buffer_text(out, " = ");
            write_parameter_name(out, &args->members[i]);
            gs_buffer_text(out, ";\n");
        }
    }
    gs_buffer_text(out, "        }\n");
    if (args->suffix[0] != '\0') { /* No other constructor can have the first parameter. */
        gs_buffer_printf(out, "\n        internal %s(Codec<Json> unused, Json json) : base(json) { }\n", name.text);
    }
    for (uint32_t i = 0; i < args->member_count; i++) {
        write_property(emitter, args, &args->members[i], name.text);
    }
    gs_buffer_text(out, "    }\n");
}

static void write_map(const void *context, const struct gs_gen_field *field) {
    const struct emitter *emitter = context;
    (takes_members(emitter, field) ? write_args : write_view)(emitter, field);
    if (strcmp(emitter->role, "State") == 0) {
        write_fields(emitter, field);
    }
}

static void write_action(struct gs_buffer *out, const struct gs_gen_field *args, const struct gs_gen_field *result) {
    const struct emitter emitter = {out, args->name.identifier, "Args"};
    struct class_name args_class = {"Json"};
    struct class_name result_class = {"Json"};
    if (args->kind == GS_GEN_MAP) {
        args_class = class_of(&emitter, args, "Args");
        gs_gen_visit_maps(args, write_map, &emitter);
    }
    if (result->kind == GS_GEN_MAP) {
        result_class = class_of(&emitter, result, "Result");
        gs_gen_visit_maps(result, write_map, &(struct emitter){out, emitter.root, "Result"});
    }
    gs_buffer_printf(out,
                     "\n    public sealed partial class TypedActions\n    {\n"
                     "        /// <summary>Calls the action %s.</summary>\n"
                     "        public Task<ActionReply<%s>> %sAsync(\n"
                     "            %s args%s, CallOptions options = null, CancellationToken cancel = default) =>\n"
                     "            Call(%s, args%s, ",
                     args->name.literal, result_class.text, emitter.root, args_class.text,
                     gs_gen_has_required(args) ? "" : " = null", args->name.literal,
                     args->kind == GS_GEN_MAP ? "?.ToJson()" : "");
    if (result->kind == GS_GEN_MAP) {
        gs_buffer_printf(out, "Codecs.ViewOf(map => new %s(map))", result_class.text);
    } else {
        gs_buffer_text(out, "Codecs.Any");
    }
    gs_buffer_text(out, ", options, cancel);\n    }\n");
}

static void write_aggregate_type(struct gs_buffer *out, const struct gs_gen_field *type) {
    const struct emitter emitter = {out, type->name.identifier, "State"};
    const struct class_name state = class_of(&emitter, type, "State");
    const struct class_name fields = class_of(&emitter, type, "Fields");
    gs_gen_visit_maps(type, write_map, &emitter);
    gs_buffer_printf(out,
                     "\n    public sealed partial class TypedStates\n    {\n"
                     "        /// <summary>The aggregates of the type %s.</summary>\n"
                     "        public Aggregates<%s, %s> ",
                     type->name.literal, state.text, fields.text);
    write_property_name(out, type, OBJECT_MEMBERS, "TypedStates");
    gs_buffer_printf(out, " =>\n            new Aggregates<%s, %s>(client, %s, new %s());\n    }\n", state.text,
                     fields.text, type->name.literal, fields.text);
}

/* Capital initials exclude all keywords. */
bool gs_gen_is_csharp_namespace(const char *text) {
    for (const char *at = text; *at >= 'A' && *at <= 'Z'; at++) {
        at += strspn(at, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz_0123456789");
        if (*at != '.') {
            return *at == '\0' && at - text <= NAMESPACE_BYTES_MAX;
        }
    }
    return false;
}

void gs_gen_emit_csharp(const struct gs_gen_model *model, const char *name_space, struct gs_buffer *out) {
    gs_buffer_printf(out, "#pragma warning disable 1591 // Not every public member has a comment.\n\nnamespace %s\n{\n",
                     name_space);
    for (const char *at = gs_gen_support_cs; *at != '\0'; at++) {
        const bool begins_line = at == gs_gen_support_cs || at[-1] == '\n';
        gs_buffer_text(out, begins_line && *at != '\n' ? "    " : "");
        gs_buffer_byte(out, (uint8_t)*at);
    }
    for (uint32_t i = 0; i < model->type_count; i++) {
        write_aggregate_type(out, &model->types[i]);
    }
    for (uint32_t i = 0; i < model->action_count; i++) {
        write_action(out, &model->args[i], &model->results[i]);
    }
    gs_buffer_text(out, "}\n");
}
